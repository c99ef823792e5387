package dev.ashlar.client;

import dev.ashlar.client.internal.file.PutOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.CommitFiles;
import java.util.List;

/**
 * The options for putting a file.
 *
 * @param mode permission bits
 * @param policy the policy as text, or empty for that of the directory
 * @param replace whether to replace a file of that name; otherwise the commit fails with EXISTS
 * @param expectedSize a hint of the final size, or -1 if it is unknown
 * @param modifiedNs the modification time in nanoseconds since 1970, or {@link #NOW}
 */
public record StageOptions(
    int mode, String policy, boolean replace, long expectedSize, long modifiedNs) {
  /** Stands for the time of the commit. */
  public static final long NOW = Long.MIN_VALUE;

  /** Mode 0644, the directory's policy, replacing, unknown size, and the time of the commit. */
  public static final StageOptions DEFAULT = new StageOptions(0644, "", true, -1, NOW);

  /** Sets the permission bits. */
  public StageOptions withMode(int newMode) {
    return new StageOptions(newMode, policy, replace, expectedSize, modifiedNs);
  }

  /** Sets the policy, such as {@code rs-4-2}. */
  public StageOptions withPolicy(String newPolicy) {
    return new StageOptions(mode, newPolicy, replace, expectedSize, modifiedNs);
  }

  /** Sets whether a file of that name is replaced. */
  public StageOptions withReplace(boolean newReplace) {
    return new StageOptions(mode, policy, newReplace, expectedSize, modifiedNs);
  }

  /** Sets the hint of the final size. */
  public StageOptions withExpectedSize(long bytes) {
    return new StageOptions(mode, policy, replace, bytes, modifiedNs);
  }

  /** Sets the modification time, in nanoseconds since 1970. */
  public StageOptions withModified(long ns) {
    return new StageOptions(mode, policy, replace, expectedSize, ns);
  }

  /** For a relative path, whose names are checked. */
  PutOptions below(long directory, String path) throws AshlarException {
    List<String> names = List.of(path.split("/", -1));
    try {
      for (String name : names) {
        FileNames.check(name);
      }
    } catch (AshlarException e) {
      throw new AshlarException(
          e.code(), "'" + path + "' is not a relative path to a file: " + e.getMessage(), e);
    }
    return at(directory, names.subList(0, names.size() - 1), names.getLast());
  }

  PutOptions at(long parent, List<String> directories, String name) {
    CommitFiles.Condition condition =
        replace ? CommitFiles.Condition.ANY : CommitFiles.Condition.ABSENT;
    return new PutOptions(
        new CommitFiles.Name(parent, directories, 0, name, condition, List.of()),
        mode,
        policy,
        expectedSize);
  }

  /** The time to commit. Masters read 0 as "now", so the epoch itself is stored 1 ns late. */
  long commitTimeNs(World world) {
    return modifiedNs == NOW ? world.wallNs() : modifiedNs == 0 ? 1 : modifiedNs;
  }
}
