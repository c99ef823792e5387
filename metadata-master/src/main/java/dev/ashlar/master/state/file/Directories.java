package dev.ashlar.master.state.file;

import dev.ashlar.master.state.attribute.Acls;
import dev.ashlar.master.state.attribute.Attributes;
import dev.ashlar.master.state.protection.ProtectionGuard;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply.AttrReply;
import dev.ashlar.protocol.message.ObjectCommand;

/** Creates directories, for clients and for the keys of objects. */
public record Directories(Changes c, DirectoryEntries names) {
  public AttrReply mkdir(Command.Mkdir m) {
    InodeRow parent = requireFreeName(m.parent(), m.name());
    int inherited = parent.attr().mode() & Attrs.SET_GID;
    long inode = c.counters().nextInode();
    Attr attr =
        Attrs.fresh(
            inode,
            FileType.DIRECTORY,
            m.mode() | inherited,
            m.uid(),
            Attrs.group(parent.attr(), m.gid()),
            2,
            0,
            "",
            c.nowNs());
    c.putInode(new InodeRow(attr, 0, "", ""));
    names.add(m.parent(), m.name(), inode);
    c.counters().countNames(0, 1);
    return new AttrReply(Inodes.existing(c, inode).attr());
  }

  public InodeRow requireFreeName(long parent, String name) {
    InodeRow row = Inodes.directory(c, parent);
    Inodes.validName(c, name);
    if (c.entry(parent, name) != null) {
      throw new Refusal(ErrorCode.EXISTS, Inodes.path(c, parent, name) + ": already exists");
    }
    ProtectionGuard.requireChangeable(c, parent, name);
    return row;
  }

  /**
   * @param implicit whether the directory exists only for the objects below it
   */
  public long mkdir(Command.Mkdir mkdir, boolean implicit) {
    int mode = implicit ? Acls.objectMode(c, mkdir.parent(), mkdir.mode()) : mkdir.mode();
    long directory =
        mkdir(new Command.Mkdir(mkdir.parent(), mkdir.name(), mode, mkdir.uid(), mkdir.gid()))
            .attr()
            .inode();
    if (implicit) {
      new Attributes(c).store(directory, ObjectCommand.IMPLICIT, new byte[0]);
    }
    return directory;
  }
}
