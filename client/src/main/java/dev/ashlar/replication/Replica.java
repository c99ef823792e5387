package dev.ashlar.replication;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.io.IOException;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.Consumer;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** One side of a replication: a directory or a volume, with its snapshots. */
@NullMarked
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

  void remove(Point snapshot) throws IOException;

  /**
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

  /** Receives a stream. If that fails, this side returns to its earlier state. */
  default void receive(StreamReader stream, boolean force, Consumer<Change> progress)
      throws IOException {
    try (Receiver receiver = receive(stream.header(), force)) {
      try {
        stream.transferTo(receiver.observed(progress));
      } catch (IOException | RuntimeException e) {
        receiver.undo();
        throw e;
      }
    }
  }

  /** Fails if an interrupted transfer has left this side in a mixed state. */
  default void requireComplete() throws IOException {}
}
