package dev.ashlar.csi;

import java.io.IOException;
import java.time.Instant;
import java.util.Map;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/** The backend of one kind of CSI volume, block or directory. Every change is idempotent. */
interface Storage {
  /**
   * The prefix of the snapshots that the driver takes for itself, and deletes with their volume.
   * {@link Id#key} never returns it.
   */
  String TEMPORARY_SNAPSHOT = "_for-";

  /** The snapshot that exists while a file system grows. */
  String GROWTH_SNAPSHOT = TEMPORARY_SNAPSHOT + "growth";

  /** Empty if the volume does not exist. A directory without a quota has 0. */
  OptionalLong size(Id volume) throws IOException;

  /** The times of a volume's snapshots, by name. Empty if it does not exist. */
  Map<String, Instant> snapshots(Id volume) throws IOException;

  /**
   * Creates a volume, which appears only with all of its content. It may still need to {@link
   * #grow}.
   *
   * @param policy empty for the default, or that of the source
   * @param source a snapshot, or null for an empty volume
   */
  void create(Id volume, long bytes, String policy, @Nullable Id source) throws IOException;

  void grow(Id volume, long bytes) throws IOException;

  /** For a volume without snapshots. Also removes what an interrupted creation has left. */
  void delete(Id volume) throws IOException;

  /** Fails if anything but the volume's own snapshots would stop {@link #delete}. */
  void requireDeletable(Id volume) throws IOException;

  /** Ends the snapshot schedule that an administrator may have set. */
  void unschedule(Id volume) throws IOException;

  void createSnapshot(Id snapshot) throws IOException;

  void deleteSnapshot(Id snapshot) throws IOException;
}
