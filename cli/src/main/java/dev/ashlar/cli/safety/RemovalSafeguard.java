package dev.ashlar.cli.safety;

import dev.ashlar.cli.Confirmation;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Progress;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Paths;
import dev.ashlar.client.VolumeGuard;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply.Resolved;
import dev.ashlar.protocol.message.TreeReply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Takes a safety snapshot of each directory from which {@code rm} is about to remove entries. */
public record RemovalSafeguard(
    Invocation in, AshlarFileSystem fs, VolumeGuard guard, Progress progress) {
  private static final int WRITE_AND_SEARCH = 3;
  private static final int MAX_PRINTED_COMMANDS = 20;

  /** The entries that go from one directory. */
  private record Parent(long inode, String path, List<Resolved> entries) {}

  /**
   * Leaves out the operands that the removal will refuse.
   *
   * @param operands the object that each operand names
   * @throws FailedException if something cannot be kept, and the user has not accepted that
   */
  public void protect(Map<String, Resolved> operands) throws IOException {
    boolean takesSnapshots = in.has("r") || in.has("snapshot");
    List<String> volumeOperands = volumes(operands);
    Map<Long, Parent> parents = new LinkedHashMap<>();
    operands.forEach((operand, found) -> {
      String path = Paths.normalize(operand);
      if (volumeOperands.contains(operand)) {
        return;
      }
      if (takesSnapshots
          && !List.of(".", "..").contains(Paths.name(operand.replaceAll("/+$", "")))
          && !SnapshotIds.isFrozen(found.attr().inode())
          && (in.has("r") || !found.attr().isDirectory())) {
        parents
            .computeIfAbsent(
                found.parent(), inode -> new Parent(inode, Paths.parent(path), new ArrayList<>()))
            .entries
            .add(found);
      }
    });
    Map<SafetySnapshot, Parent> taken = new LinkedHashMap<>();
    String obstacle =
        volumeOperands.isEmpty()
            ? null
            : volumeOperands.getFirst()
                + " holds a volume, which only 'ashlar volume rm' can keep for a while";
    for (Parent parent : parents.values()) {
      try {
        taken.put(take(parent), parent);
      } catch (AshlarException e) {
        SafetySnapshot.requireLasting(e);
        if (e.code() != ErrorCode.PERMISSION || mayWrite(parent)) {
          obstacle =
              "%s cannot get a safety snapshot (%s)".formatted(parent.path, Program.explain(e));
        }
      }
    }
    for (SafetySnapshot snapshot :
        taken.size() > 1 ? List.copyOf(taken.keySet()) : List.<SafetySnapshot>of()) {
      if (!snapshot.exists()) { // the later ones have displaced it
        taken.remove(snapshot);
        obstacle = "the operands are in too many directories for a safety snapshot of each";
      }
    }
    if (obstacle != null && !accepts(obstacle)) {
      for (SafetySnapshot snapshot : taken.keySet()) {
        snapshot.remove();
      }
      throw new FailedException(
          "Nothing was removed, because " + obstacle + ". With --yes, rm removes for good");
    }
    announce(taken);
  }

  /** The operands that are files of volumes, or their directory if it has any. */
  private List<String> volumes(Map<String, Resolved> operands) throws AshlarException {
    List<String> found = new ArrayList<>();
    for (Map.Entry<String, Resolved> operand : operands.entrySet()) {
      Attr attr = operand.getValue().attr();
      if (guard.isVolumeDirectory(operand.getValue().parent())
          || (guard.isVolumeDirectory(attr.inode()) && attr.size() > 0)) {
        found.add(operand.getKey());
      }
    }
    return found;
  }

  private boolean mayWrite(Parent parent) throws AshlarException {
    return Calls.attempt(
        () -> fs.checkAccess(parent.inode, WRITE_AND_SEARCH), ErrorCode.PERMISSION);
  }

  private SafetySnapshot take(Parent parent) throws AshlarException {
    long entries = 0;
    long bytes = 0;
    for (Resolved entry : parent.entries) {
      Attr attr = entry.attr();
      TreeReply.Totals tree =
          attr.isDirectory()
              ? Calls.orNull(
                  () -> fs.quotas().usage(attr.inode(), false).totals(),
                  ErrorCode.PERMISSION,
                  ErrorCode.NOT_FOUND)
              : null;
      if (tree != null) {
        entries += 1 + tree.inodes();
        bytes += tree.bytes();
      } else { // a user learns no totals, but the size of a directory counts its entries
        entries += attr.isDirectory() ? 1 + attr.size() : 1;
        bytes += attr.isDirectory() ? 0 : attr.size();
      }
    }
    return SafetySnapshot.take(fs, in, parent.inode, parent.path, "rm", entries, bytes);
  }

  private boolean accepts(String obstacle) throws IOException {
    if (!in.has("yes") && !Confirmation.isPossible(in.terminal())) {
      return false;
    }
    progress.warn("the removal cannot be undone, because " + obstacle);
    return in.has("yes")
        || progress.whilePaused(() -> Confirmation.ask(in.terminal(), "Remove for good?"));
  }

  private void announce(Map<SafetySnapshot, Parent> taken) {
    List<String> commands = new ArrayList<>();
    taken.forEach((snapshot, parent) ->
        parent.entries.forEach(entry -> commands.add(snapshot.undoCommand(in, entry.name()))));
    if (!commands.isEmpty()) {
      progress.say(
          "ashlar rm: a safety snapshot keeps the files for up to a week. To undo the removal:");
      commands.stream()
          .limit(MAX_PRINTED_COMMANDS)
          .forEach(command -> progress.say("  " + command));
      if (commands.size() > MAX_PRINTED_COMMANDS) {
        progress.say(
            "The other "
                + (commands.size() - MAX_PRINTED_COMMANDS)
                + " operands are restored in the same way; see 'ashlar snapshot list'.");
      }
    }
  }
}
