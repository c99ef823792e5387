package dev.ashlar.files;

import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.TreeReply;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** A snapshot of a directory tree. Immutable. */
public final class Snapshot {
  private final String directory;
  private final TreeReply.Snapshot snapshot;

  Snapshot(String directory, TreeReply.Snapshot snapshot) {
    this.directory = directory;
    this.snapshot = snapshot;
  }

  static String path(String directory, String name) {
    return Subtrees.child(directory, SnapshotIds.DIRECTORY + "/" + name);
  }

  /** Its name among the snapshots of its directory. */
  public String name() {
    return snapshot.name();
  }

  /**
   * The path {@code DIRECTORY/.snapshots/NAME}, under which the frozen tree can be listed, read and
   * cloned like any other.
   */
  public String path() {
    return path(directory, name());
  }

  /** When it was taken. */
  public Instant created() {
    return Instant.EPOCH.plusNanos(snapshot.createdNs());
  }

  /** The data that neither a newer snapshot nor the live files have, without redundancy. */
  public long heldBytes() {
    return snapshot.heldBytes();
  }

  /** Whether the other describes the same snapshot of one cluster. */
  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Snapshot that
        && snapshot.id() == that.snapshot.id()
        && snapshot.guid() == that.snapshot.guid();
  }

  @Override
  public int hashCode() {
    return Long.hashCode(snapshot.guid());
  }

  /** Returns {@code DIRECTORY@NAME}, as the command line writes it. */
  @Override
  public String toString() {
    return directory + "@" + name();
  }
}
