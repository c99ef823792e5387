package dev.ashlar.master.state.posix;

import dev.ashlar.master.state.namespace.Attributes;
import dev.ashlar.master.state.object.KeyPath;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.TreeCommand;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/**
 * The inodes that a command reads or changes, as far as a delegation can include them.
 *
 * @param directories those whose entries change, and those that are moved or removed
 * @param inodes those whose attributes or content matter
 * @param subtrees directories for which the path or policy of everything below them changes
 */
@NullMarked
record CommandTargets(List<Long> directories, List<Long> inodes, List<Long> subtrees) {
  static CommandTargets of(Tables t, Command command) {
    CommandTargets targets =
        new CommandTargets(new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
    targets.add(t, command);
    return targets;
  }

  List<Long> all() {
    return Stream.concat(directories.stream(), inodes.stream()).toList();
  }

  private void add(Tables t, Command command) {
    switch (command) {
      case Command.Mkdir m -> directories.add(m.parent());
      case Command.Create m -> directories.add(m.parent());
      case Command.Mknod m -> directories.add(m.parent());
      case Command.Symlink m -> directories.add(m.parent());
      case Command.Unlink m -> directories.add(m.parent());
      case Command.Rmdir m -> addEntry(t, m.parent(), m.name());
      case Command.Rename m -> {
        subtrees.addAll(addEntry(t, m.parent(), m.name()));
        subtrees.addAll(addEntry(t, m.newParent(), m.newName()));
      }
      case Command.HardLink m -> {
        directories.add(m.parent());
        inodes.add(m.inode());
      }
      case PosixCommand.MakeSpecial m -> add(t, m.node());
      case PosixCommand.CreateHeld m -> add(t, m.file());
      case PosixCommand.Delegate m -> add(t, m.directory());
      case PosixCommand.RenameWithWhiteout m -> add(t, m.rename());
      case PosixCommand.CreateUnnamed m -> inodes.add(m.file().parent());
      case CommitFiles m ->
          m.files().stream()
              .limit(CommitFiles.MAX_FILES)
              .map(CommitFiles.File::name)
              .filter(Objects::nonNull)
              .forEach(name -> addName(t, name));
      case ObjectCommand.PutDirectory m -> {
        addName(t, m.name());
        var _ = addEntry(t, directories.getLast(), m.name().name());
      }
      case ObjectCommand.Remove m ->
          KeyPath.of(t, m.bucket(), m.key()).rows().stream()
              .map(InodeRow::attr)
              .filter(Attr::isDirectory)
              .forEach(attr -> directories.add(attr.inode()));
      case Command.Commit m -> directories.add(m.link().parent());
      case ExtentCommand.CommitExtents m -> directories.add(m.link().parent());
      case Command.CommitPack m ->
          m.files().stream()
              .limit(CommitFiles.MAX_FILES)
              .forEach(file -> directories.add(file.link().parent()));
      case Command.SetXattr m -> addXattr(m.inode(), m.name());
      case Command.RemoveXattr m -> addXattr(m.inode(), m.name());
      case Command.SetAttr m -> inodes.add(m.inode());
      case Command.Truncate m -> inodes.add(m.inode());
      case Command.AcquireLease m -> inodes.add(m.inode());
      case PosixCommand.HoldFile m -> inodes.add(m.inode());
      case PosixCommand.SetLocks m -> inodes.add(m.key().inode());
      case ExtentCommand.SetFilePolicy m -> inodes.add(m.inode());
      case ExtentCommand.CloneRange m -> inodes.add(m.source());
      case TreeCommand.CreateSnapshot m when !m.recall() -> {}
      case TreeCommand.DeleteSnapshot _ -> {}
      case TreeCommand m -> {
        directories.add(m.directory());
        subtrees.add(m.directory());
      }
      default -> {} // it needs a lease, or names no inode
    }
  }

  /** Returns the directory that has the name, if there is one. */
  private List<Long> addEntry(Tables t, long parent, String name) {
    EntryRow entry = Inodes.entryIfValid(t, parent, name);
    List<Long> found =
        entry != null && entry.type() == FileType.DIRECTORY ? List.of(entry.inode()) : List.of();
    directories.add(parent);
    directories.addAll(found);
    return found;
  }

  private void addName(Tables t, CommitFiles.Name name) {
    directories.add(name.parent());
    for (String child : name.directories()) {
      if (directories.size() > CommitFiles.MAX_NAME_WEIGHT) {
        return;
      } // the command is refused
      EntryRow entry = Inodes.entryIfValid(t, directories.getLast(), child);
      if (entry == null) {
        return;
      }
      directories.add(entry.inode());
    }
  }

  private void addXattr(long inode, String name) {
    inodes.add(inode);
    if (name.equals(Attributes.POLICY)) {
      subtrees.add(inode);
    }
  }
}
