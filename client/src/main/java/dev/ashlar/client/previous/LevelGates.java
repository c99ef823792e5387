package dev.ashlar.client.previous;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.ObjectCommand;

/** Keeps the features of level 8 from a cluster that is still at level 7. */
public final class LevelGates {
  private LevelGates() {}

  /** Whether an access key can lack the right to bypass governance mode. */
  public static boolean canDenyBypass(int level) {
    return level >= FeatureLevel.GOVERNANCE_RIGHT;
  }

  /** Fails with the remedy unless {@link #canDenyBypass}. */
  public static void requireDenyBypass(int level) throws AshlarException {
    FeatureLevel.require(
        level, FeatureLevel.GOVERNANCE_RIGHT, "A key that cannot bypass governance mode");
  }

  /** Whether a commit can record that someone has chosen the file's policy. */
  public static boolean recordsChosenPolicies(int level) {
    return level >= FeatureLevel.CHOSEN_POLICIES;
  }

  /** Whether the masters apply a bucket's settings to a restored file. */
  public static boolean settlesRestoredFiles(int level) {
    return level >= FeatureLevel.VERSIONED_FILE_COMMANDS;
  }

  /** The command that hides a version. At level 7 it adds no delete marker. */
  public static ObjectCommand hideVersion(int level, long inode) {
    return level >= FeatureLevel.VERSIONED_FILE_COMMANDS
        ? new ObjectCommand.HideVersion(inode)
        : new ObjectCommand.MoveVersion(inode, 0);
  }
}
