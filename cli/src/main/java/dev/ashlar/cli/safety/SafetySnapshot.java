package dev.ashlar.cli.safety;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Snapshots;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.TreeReply;
import java.util.ArrayList;
import java.util.List;

/**
 * A snapshot that lets a user undo a command that deletes. The masters remove it after a week, or
 * when its space is needed.
 *
 * @param path its directory, as the user has named it
 */
public record SafetySnapshot(AshlarFileSystem fs, String path, TreeReply.Snapshot snapshot) {
  /**
   * Takes the snapshot {@code before-COMMAND-TIME}.
   *
   * @see Snapshots#createSafetySnapshot
   */
  public static SafetySnapshot take(
      AshlarFileSystem fs,
      Invocation in,
      long directory,
      String path,
      String command,
      long entries,
      long bytes)
      throws AshlarException {
    return new SafetySnapshot(
        fs,
        path,
        fs.snapshots()
            .createSafetySnapshot(
                directory, "before-" + command + "-", entries, bytes, JobIdentity.of(command, in)));
  }

  /** Throws unless a failure of {@link #take} would recur. A later run then gets its snapshot. */
  public static void requireLasting(AshlarException failure) throws AshlarException {
    if (Retry.isOutage(failure) || failure.code() == ErrorCode.RETRY) {
      throw new AshlarException(
          ErrorCode.UNAVAILABLE,
          "The safety snapshot failed: "
              + Program.explain(failure)
              + ". Try again, or add --no-snapshot",
          failure);
    }
  }

  /** DIR@NAME. */
  public String operand() {
    return path + "@" + snapshot.name();
  }

  /**
   * The shell command that restores the snapshot.
   *
   * @param in the running command, whose cluster and credentials it repeats
   * @param entry the name to restore; empty for the whole directory
   */
  public String undoCommand(Invocation in, String entry) {
    return entry.isEmpty()
        ? command(in, "restore", operand())
        : command(in, "restore", operand(), Subtrees.child(path, entry));
  }

  /** The shell command that frees the space of the snapshot. */
  public String removeCommand(Invocation in) {
    return command(in, "rm", operand());
  }

  private static String command(Invocation in, String... arguments) {
    List<String> words = new ArrayList<>(List.of("ashlar", "snapshot"));
    words.addAll(List.of(arguments));
    for (String option : List.of(ClusterOptions.CLUSTER, ClusterOptions.CREDENTIALS)) {
      if (in.has(option)) {
        words.addAll(List.of("--" + option, in.text(option, "")));
      }
    }
    return ShellWords.join(words);
  }

  /** Keeps it from giving way until the hold is closed. */
  public Snapshots.Hold hold() throws AshlarException {
    return fs.snapshots().holdWhileOpen(snapshot.directory(), snapshot.name());
  }

  /** False once it has given way. */
  public boolean exists() throws AshlarException {
    return fs.snapshots().listWithSafetySnapshots(snapshot.directory()).stream()
        .anyMatch(listed -> listed.id() == snapshot.id());
  }

  public void remove() throws AshlarException {
    var _ =
        fs.guard()
            .snapshot(snapshot)
            .attempt(() -> fs.snapshots().delete(snapshot.directory(), snapshot.name()));
  }
}
