package dev.ashlar.cli.internal;

import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.CredentialsOption;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.protocol.internal.CommandChannel;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.internal.Subtrees;
import java.util.ArrayList;
import java.util.List;

/**
 * A snapshot that lets a user undo a command that deletes much. The masters remove it after a week,
 * or when its space is needed.
 *
 * @param path that of its directory
 */
public record SafetySnapshot(AshlarFileSystem fs, long directory, String path, String name) {
  /** Takes the snapshot {@code before-COMMAND-TIME}. */
  public static SafetySnapshot take(
      AshlarFileSystem fs, long directory, String path, String command) throws AshlarException {
    CommandChannel channel = fs.commandChannel(FeatureLevel.SAFETY_SNAPSHOTS, "A safety snapshot");
    List<String> taken = new ArrayList<>();
    while (true) {
      String name =
          SnapshotNames.unused("before-" + command + "-", RealWorld.INSTANCE.wallMs(), taken);
      try {
        var _ =
            channel.submit(
                new TreeCommand.CreateSafetySnapshot(
                    directory, name, RealWorld.INSTANCE.secure().nextLong()),
                TreeReply.SnapshotPage.class);
        return new SafetySnapshot(fs, directory, path, name);
      } catch (AshlarException e) {
        if (e.code() != ErrorCode.EXISTS) {
          throw e;
        }
        taken.add(name);
      }
    }
  }

  /** DIR@NAME. */
  public String operand() {
    return path + "@" + name;
  }

  /**
   * The shell command that restores the snapshot.
   *
   * @param in the running command, whose cluster and credentials it repeats
   * @param entry the name to restore; empty for the whole directory
   */
  public String undoCommand(Invocation in, String entry) {
    List<String> words = new ArrayList<>(List.of("ashlar", "snapshot", "restore", operand()));
    if (!entry.isEmpty()) {
      words.add(Subtrees.child(path, entry));
    }
    for (String option : List.of(Connection.OPTION, CredentialsOption.NAME)) {
      if (in.has(option)) {
        words.addAll(List.of("--" + option, in.text(option, "")));
      }
    }
    return ShellWords.join(words);
  }

  /** False once it has given way. */
  public boolean exists() throws AshlarException {
    return Calls.attempt(() -> fs.snapshots().get(directory, name), ErrorCode.NOT_FOUND);
  }

  public void remove() throws AshlarException {
    var _ = Calls.attempt(() -> fs.snapshots().delete(directory, name), ErrorCode.NOT_FOUND);
  }
}
