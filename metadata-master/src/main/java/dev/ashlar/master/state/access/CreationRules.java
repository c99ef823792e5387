package dev.ashlar.master.state.access;

import dev.ashlar.master.state.catalog.VolumeTable;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.VolumeRow;

/**
 * The permissions for commands that create inodes. Each {@code permit} returns its command with the
 * owner and the mode that the caller may set.
 */
public record CreationRules(Changes c, Caller caller, Permissions permissions, EntryRules entries) {
  private NewInodes newInodes() {
    return new NewInodes(c, caller);
  }

  public Command permit(Command.Mkdir m) {
    entries.mkdir(m.parent(), m.name());
    return newInodes().assignOwner(m);
  }

  public Command permit(Command.Create m) {
    entries.create(m.parent(), m.name(), NodeType.FILE);
    InodeRow existing = entries.lookup(m.parent(), m.name());
    if (existing != null && !m.exclusive()) {
      permissions.require(existing.attr().inode(), Mode.WRITE);
    }
    return newInodes().assignOwner(m);
  }

  public Command.Mknod permit(Command.Mknod m) {
    entries.create(m.parent(), m.name(), NodeType.FILE);
    return newInodes().assignOwner(m);
  }

  public Command permit(PosixCommand.CreateHeld m) {
    return new PosixCommand.CreateHeld(m.hold(), permit(m.file()), m.dropped());
  }

  public Command permit(PosixCommand.CreateUnnamed m) {
    permissions.require(m.file().parent(), Mode.WRITE | Mode.SEARCH);
    return new PosixCommand.CreateUnnamed(m.hold(), newInodes().assignOwner(m.file()), m.dropped());
  }

  public Command permit(PosixCommand.MakeSpecial m) {
    entries.createSpecial(m.node(), m.rdev());
    return new PosixCommand.MakeSpecial(newInodes().assignOwner(m.node()), m.rdev());
  }

  public Command permit(Command.Symlink m) {
    entries.create(m.parent(), m.name(), NodeType.SYMLINK);
    return newInodes().assignOwner(m);
  }

  public Command permit(Command.Stage m) {
    entries.stage(m.policyParent());
    return newInodes().assignOwner(m);
  }

  public Command permit(ExtentCommand.ResumePart m) {
    entries.stage(m.directory());
    return caller.uid() == 0
        ? m
        : new ExtentCommand.ResumePart(
            m.directory(), m.name(), m.source(), caller.uid(), m.fences());
  }

  public Command permit(PosixCommand.RenameWithWhiteout m) {
    entries.rename(m.rename());
    entries.requireOutsideStores(m.rename().parent(), m.rename().name());
    // Check the parent too: credentials for a volume may create only regular files.
    permissions.require(m.rename().parent(), Mode.WRITE | Mode.SEARCH);
    return newInodes().assignOwner(m);
  }

  public Command permit(ExtentCommand.Freeze m) {
    m.sources().forEach(source -> permissions.toRead(c, source).requireRead(source));
    m.files().stream()
        .limit(ExtentCommand.Freeze.MAX_FILES)
        .forEach(file -> {
          VolumeRow volume = new VolumeTable(c).ofFile(file.source());
          if (volume != null) {
            new VolumeRights(c, caller, permissions).requireOwner(volume.id());
          } else {
            entries.create(m.directory(), file.name(), NodeType.FILE);
          }
        });
    return newInodes().assignOwner(m);
  }

  public void delegate(PosixCommand.Delegate m) {
    Command.Mkdir directory = m.directory();
    permissions.allowOnly(
        caller.uid() == 0 && !NewInodes.isVolumeDirectory(directory.parent(), directory.name()), m);
    entries.mkdir(directory.parent(), directory.name());
  }
}
