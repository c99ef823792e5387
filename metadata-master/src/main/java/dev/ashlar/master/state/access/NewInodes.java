package dev.ashlar.master.state.access;

import dev.ashlar.master.state.namespace.Namespace;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.access.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.PosixCommand;

/** Makes a caller with a uid the owner of the inodes that it creates, whichever owner it names. */
record NewInodes(Tables t, Caller caller) {
  private static final int PRIVATE_DIRECTORY = 0700;

  Command assignOwner(Command command) {
    if (command instanceof Command.Mkdir m && isVolumeDirectory(m.parent(), m.name())) {
      // The owner of this directory would control the volumes of everyone else.
      return new Command.Mkdir(m.parent(), m.name(), PRIVATE_DIRECTORY, 0, 0);
    }
    if (caller.uid() == 0) {
      return command;
    }
    int uid = caller.uid();
    int gid = caller.gid();
    return switch (command) {
      case Command.Mkdir m -> new Command.Mkdir(m.parent(), m.name(), m.mode(), uid, gid);
      case Command.Symlink m -> new Command.Symlink(m.parent(), m.name(), m.target(), uid, gid);
      case Command.Mknod m -> node(m);
      case Command.Create m ->
          new Command.Create(
              m.parent(),
              m.name(),
              mode(m.parent(), m.mode()),
              uid,
              gid,
              m.exclusive(),
              m.policy());
      case Command.Stage m ->
          new Command.Stage(
              m.policyParent(),
              mode(m.policyParent(), m.mode()),
              uid,
              gid,
              m.policy(),
              m.chunks(),
              m.groups());
      case PosixCommand.MakeSpecial m -> new PosixCommand.MakeSpecial(node(m.node()), m.rdev());
      case PosixCommand.CreateHeld m ->
          new PosixCommand.CreateHeld(m.hold(), node(m.file()), m.dropped());
      case PosixCommand.CreateUnnamed m ->
          new PosixCommand.CreateUnnamed(m.hold(), node(m.file()), m.dropped());
      case PosixCommand.RenameWithWhiteout m ->
          new PosixCommand.RenameWithWhiteout(m.rename(), uid, gid);
      default -> command;
    };
  }

  static boolean isVolumeDirectory(long parent, String name) {
    return parent == Attr.ROOT && VolumeFiles.DIRECTORY.equals("/" + name);
  }

  CommitFiles.Created assignOwner(CommitFiles.Created file, long directory) {
    return caller.uid() == 0
        ? file
        : new CommitFiles.Created(
            mode(directory, file.mode()), caller.uid(), caller.gid(), file.policy());
  }

  Command.PackedFile assignOwner(Command.PackedFile f) {
    return caller.uid() == 0
        ? f
        : new Command.PackedFile(
            f.link(),
            mode(f.link().parent(), f.mode()),
            caller.uid(),
            caller.gid(),
            f.policy(),
            f.offset(),
            f.length(),
            f.modifiedNs());
  }

  private Command.Mknod node(Command.Mknod m) {
    return new Command.Mknod(
        m.parent(), m.name(), mode(m.parent(), m.mode()), caller.uid(), caller.gid(), m.policy());
  }

  /** A file that inherits a foreign group from its directory cannot be set-group-ID. */
  private int mode(long parent, int wanted) {
    InodeRow directory = t.inode(parent);
    return directory == null || caller.isMember(Namespace.group(directory, caller.gid()))
        ? wanted
        : wanted & ~Attrs.SET_GID;
  }
}
