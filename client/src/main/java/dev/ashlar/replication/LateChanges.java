package dev.ashlar.replication;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.internal.Subtrees;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.atomic.LongAccumulator;

/**
 * Whether someone else has changed a directory since a snapshot transfer into it was interrupted. A
 * running transfer sets the change time of its {@link Trash} regularly, so all times come from the
 * masters' clock.
 */
enum LateChanges {
  NONE,

  /** The changes may come from the transfer's own requests, delayed by an outage. */
  UNCLEAR,

  FOREIGN;

  static final Duration HEARTBEAT = Duration.ofSeconds(2);

  /** Three times the master deadline. */
  private static final Duration LONGEST_REQUEST = Duration.ofMinutes(3);

  static LateChanges after(Duration silence) {
    return silence.compareTo(LONGEST_REQUEST) > 0
        ? FOREIGN
        : silence.compareTo(HEARTBEAT.multipliedBy(5)) > 0 ? UNCLEAR : NONE;
  }

  /**
   * @param runningNs a further time at which the transfer, or its undoing, was running
   */
  static LateChanges find(AshlarFileSystem fs, TreeReply.Snapshot marker, long runningNs)
      throws IOException {
    long stoppedNs =
        Math.max(
            Math.max(runningNs, marker.createdNs()),
            new Trash(fs, marker.directory(), marker).changedNs());
    LongAccumulator newestNs = new LongAccumulator(Math::max, stoppedNs);
    fs.snapshots()
        .compare(
            marker.root(),
            marker.directory(),
            false,
            inode -> newestNs.accumulate(Objects.requireNonNull(inode.after()).changedNs()));
    Subtrees.Visitor each =
        (_, _, entry) -> {
          newestNs.accumulate(entry.attr().changedNs());
          return entry.attr().isDirectory();
        };
    fs.snapshots()
        .compare(
            marker.root(),
            marker.directory(),
            true,
            entry -> {
              MasterReply.Entry added =
                  entry.after() == null ? null : new MasterReply.Entry(entry.name(), entry.after());
              if (added != null && each.visit(0, "/", added)) {
                Subtrees.walk(Subtrees.committed(fs), 0, "/", added, each);
              }
            });
    return after(Duration.ofNanos(newestNs.get() - stoppedNs));
  }
}
