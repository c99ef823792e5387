package dev.ashlar.master.state.access;

import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.PosixCommand;

/** Makes a caller with a uid the owner of the inodes that it creates, whichever owner it names. */
record NewInodes(Tables t, Caller caller) {
  private static final int PRIVATE_DIRECTORY = 0700;

  Command.Mkdir assignOwner(Command.Mkdir m) {
    // Root owns the directory of volumes, because its owner controls every user's volumes.
    return isVolumeDirectory(m.parent(), m.name())
        ? new Command.Mkdir(m.parent(), m.name(), PRIVATE_DIRECTORY, 0, 0)
        : new Command.Mkdir(m.parent(), m.name(), m.mode(), uid(m.uid()), gid(m.gid()));
  }

  Command.Symlink assignOwner(Command.Symlink m) {
    return new Command.Symlink(m.parent(), m.name(), m.target(), uid(m.uid()), gid(m.gid()));
  }

  Command.Mknod assignOwner(Command.Mknod m) {
    return new Command.Mknod(
        m.parent(), m.name(), mode(m.parent(), m.mode()), uid(m.uid()), gid(m.gid()), m.policy());
  }

  Command.Create assignOwner(Command.Create m) {
    int mode = mode(m.parent(), m.mode());
    return new Command.Create(
        m.parent(), m.name(), mode, uid(m.uid()), gid(m.gid()), m.exclusive(), m.policy());
  }

  Command.Stage assignOwner(Command.Stage m) {
    int mode = mode(m.policyParent(), m.mode());
    return new Command.Stage(
        m.policyParent(), mode, uid(m.uid()), gid(m.gid()), m.policy(), m.chunks(), m.groups());
  }

  PosixCommand.RenameWithWhiteout assignOwner(PosixCommand.RenameWithWhiteout m) {
    return new PosixCommand.RenameWithWhiteout(m.rename(), uid(m.uid()), gid(m.gid()));
  }

  ExtentCommand.Freeze assignOwner(ExtentCommand.Freeze m) {
    return new ExtentCommand.Freeze(m.directory(), uid(m.uid()), gid(m.gid()), m.files());
  }

  static boolean isVolumeDirectory(long parent, String name) {
    return parent == Attr.ROOT && VolumeFiles.DIRECTORY.equals("/" + name);
  }

  CommitFiles.Created assignOwner(CommitFiles.Created file, long directory) {
    return new CommitFiles.Created(
        mode(directory, file.mode()), uid(file.uid()), gid(file.gid()), file.policy());
  }

  Command.PackedFile assignOwner(Command.PackedFile f) {
    return new Command.PackedFile(
        f.link(),
        mode(f.link().parent(), f.mode()),
        uid(f.uid()),
        gid(f.gid()),
        f.policy(),
        f.offset(),
        f.length(),
        f.modifiedNs());
  }

  private int uid(int named) {
    return caller.uid() == 0 ? named : caller.uid();
  }

  private int gid(int named) {
    return caller.uid() == 0 ? named : caller.gid();
  }

  /** A file that inherits a foreign group from its directory cannot be set-group-ID. */
  private int mode(long parent, int wanted) {
    InodeRow directory = caller.uid() == 0 ? null : t.inode(parent);
    return directory == null || caller.isMember(Attrs.group(directory.attr(), caller.gid()))
        ? wanted
        : wanted & ~Attrs.SET_GID;
  }
}
