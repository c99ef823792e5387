package dev.ashlar.cli.remote;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.UsageException;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.TreeReply;
import java.util.Optional;

/** The operand {@code DIR@NAME}. */
public record SnapshotOperand(String path, String name) {
  /** The last {@code @} ends the directory, whose names may contain that character. */
  public static SnapshotOperand parse(String operand) throws UsageException {
    int at = operand.lastIndexOf('@');
    if (at < 1) {
      throw new UsageException(
          "Expected DIR@NAME, such as /projects@monday, but got '" + operand + "'");
    }
    return new SnapshotOperand(
        Paths.normalize(CommandOptions.remote(operand.substring(0, at))),
        checkName(operand.substring(at + 1)));
  }

  /**
   * Reads a further snapshot of the same directory or volume, given as NAME, @NAME or in full.
   *
   * @param owner the directory or volume
   */
  public static String sibling(String owner, String operand) throws UsageException {
    int at = operand.lastIndexOf('@');
    if (at > 0 && !Paths.normalize(operand.substring(0, at)).equals(Paths.normalize(owner))) {
      throw new UsageException(
          "'" + operand + "' is not a snapshot of " + owner + ": give only the name after the @");
    }
    return checkName(operand.substring(at + 1));
  }

  private static String checkName(String name) throws UsageException {
    try {
      SnapshotNames.check(name);
      return name;
    } catch (AshlarException e) {
      throw new UsageException(e.getMessage(), e);
    }
  }

  /** The inode of a path, which must be a directory. */
  public static long directory(AshlarFileSystem fs, String path) throws AshlarException {
    Attr attr = fs.resolve(path).attr();
    if (!attr.isDirectory()) {
      throw new AshlarException(ErrorCode.NOT_DIRECTORY, path + " is not a directory");
    }
    return attr.inode();
  }

  /** The safety snapshot of this name whose directory had this path, but was removed. */
  public Optional<TreeReply.Snapshot> ofRemovedDirectory(AshlarFileSystem fs)
      throws AshlarException {
    Attr present = Calls.orNull(() -> fs.resolve(path).attr(), ErrorCode.NOT_FOUND);
    if (present != null
        && present.isDirectory()
        && Calls.attempt(() -> get(fs), ErrorCode.NOT_FOUND)) {
      return Optional.empty();
    }
    return fs.snapshots().safetySnapshots(0).stream()
        .map(TreeReply.SafetySnapshot::snapshot)
        .filter(snapshot -> snapshot.path().equals(path) && snapshot.name().equals(name))
        .findFirst();
  }

  public TreeReply.Snapshot get(AshlarFileSystem fs) throws AshlarException {
    return fs.snapshots().get(directory(fs, path), name);
  }
}
