package dev.ashlar.client.transfer;

import dev.ashlar.client.Snapshots;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.JobNote;
import dev.ashlar.protocol.message.TreeReply;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** One side of a replication: a directory or a volume, with its snapshots. */
public interface Replica {
  /** A snapshot. The guid is the same on both sides. */
  record Point(String name, long guid, long createdNs) {}

  /** An open transfer. Closing it before its end keeps its work for the next attempt. */
  interface Receiver extends ChangeSink, AutoCloseable {
    @Override
    void close() throws IOException;

    /** Discards the work of a transfer that has failed. A failure to do so becomes a notice. */
    void undo();
  }

  /** The locks and holds of the snapshots of this side; see {@link Snapshots}. */
  interface Protector {
    /** By the names of the snapshots that have any. */
    Map<String, TreeReply.Protection> protections() throws IOException;

    /** Keeps a snapshot from being removed until the holder is released. */
    void hold(Point snapshot, String holder, String note, @Nullable JobNote job) throws IOException;

    /** Ends a hold. */
    void release(Point snapshot, String holder) throws IOException;

    /** Prevents the removal of a snapshot for a term from now. */
    void lock(Point snapshot, Duration term) throws IOException;

    /** Fails unless this side allows a lock of this term. */
    void checkLockTerm(Duration term) throws IOException;

    /** The cluster's time, which may be late but is never ahead. */
    Instant trustedTime() throws IOException;
  }

  /** The locks and holds of this side. */
  Protector protector();

  /** Finds a snapshot by its name. */
  default Point named(String name) throws IOException {
    return snapshots().stream()
        .filter(point -> point.name().equals(name))
        .findFirst()
        .orElseThrow(() ->
            new AshlarException(
                ErrorCode.NOT_FOUND,
                "There is no snapshot '"
                    + name
                    + "': see 'ashlar snapshot list' or 'ashlar volume info'"));
  }

  /** The snapshots, oldest first; none if the directory or volume does not exist. */
  List<Point> snapshots() throws IOException;

  /**
   * Takes a snapshot.
   *
   * @param current whether to wait for the queued operations of mounts with write-back
   */
  Point snapshot(String name, boolean current) throws IOException;

  /** Removes a snapshot. */
  void remove(Point snapshot) throws IOException;

  /**
   * The first record of a transfer.
   *
   * @param base null for a full transfer
   */
  Change.Header header(@Nullable Point base, Point snapshot) throws IOException;

  /** Sends the records that follow the {@link #header}. */
  void send(@Nullable Point base, Point snapshot, ChangeSink sink) throws IOException;

  /**
   * Like {@link #send}, with a snapshot of the other side as the base. It reads the data of both.
   *
   * @param other of the same kind as this side
   */
  default void sendDifferences(Replica other, Point base, Point snapshot, ChangeSink sink)
      throws IOException {
    throw new AshlarException(ErrorCode.INVALID, "These two sides cannot be compared");
  }

  /**
   * If this side is a clone, a snapshot of its origin that the cluster of the other side has too.
   * It can be the base of the first transfer.
   */
  default @Nullable Point sharedOrigin(Replica other) throws IOException {
    return null;
  }

  /** Whether this side has content that a full transfer would have to replace. */
  default boolean hasContent() throws IOException {
    return false;
  }

  /**
   * The {@linkplain Change.Header#transfer identity} of a transfer that this side has partly
   * received.
   */
  OptionalLong interrupted() throws IOException;

  /**
   * Begins or resumes a transfer.
   *
   * @param force whether to undo the changes since its base, which a safety snapshot then keeps
   */
  Receiver receive(Change.Header header, boolean force) throws IOException;

  /**
   * Fails if this side would refuse a transfer, as far as that can be known beforehand. Changes
   * nothing on either side.
   *
   * @param base null for a full transfer, or with {@code force} for a comparison
   */
  default void checkTransfer(Replica source, @Nullable Point base, Point snapshot, boolean force)
      throws IOException {}

  /** Receives a stream. If that fails, this side returns to its earlier state. */
  default void receive(ChangeSource stream, boolean force, Consumer<Change> progress)
      throws IOException {
    try (Receiver receiver = receive(stream.header(), force)) {
      try {
        stream.transferTo(new ObservedSink(receiver, progress));
      } catch (IOException | RuntimeException e) {
        receiver.undo();
        throw e;
      }
    }
  }

  /** Fails if an interrupted transfer has left this side in a mixed state. */
  default void requireComplete() throws IOException {}
}
