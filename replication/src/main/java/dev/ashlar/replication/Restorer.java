package dev.ashlar.replication;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.transfer.TreeRestore;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.TreeReply.Snapshot;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;

/**
 * Returns a live tree to one of its snapshots, by undoing the differences. Data is cloned, never
 * copied. It is not atomic; after an interruption, run it again.
 */
public final class Restorer {
  /** Starts the name of the snapshot that keeps what a restore replaces. */
  public static final String SAFETY_PREFIX = TreeRestore.SAFETY_PREFIX;

  private Restorer() {}

  /**
   * Restores a snapshot, except for the cluster's own directories in it.
   *
   * @param path the names that lead to the part to restore; empty for everything
   * @param onSafety receives the safety snapshot before anything is changed
   */
  public static void restore(
      AshlarFileSystem fs,
      World world,
      Snapshot snapshot,
      List<String> path,
      Consumer<Snapshot> onSafety)
      throws IOException {
    restore(fs, world, snapshot, path, onSafety, _ -> {});
  }

  /**
   * Like the other {@code restore}. Both refuse a result that does not fit into a quota. If only a
   * concurrent change makes it so, they undo their work.
   *
   * @param notices receives a message for each quota and schedule that is restored or cannot be
   */
  public static void restore(
      AshlarFileSystem fs,
      World world,
      Snapshot snapshot,
      List<String> path,
      Consumer<Snapshot> onSafety,
      Consumer<String> notices)
      throws IOException {
    TreeRestore.restore(fs, world, snapshot, path, onSafety, notices);
  }
}
