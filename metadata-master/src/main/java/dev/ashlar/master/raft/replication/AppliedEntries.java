package dev.ashlar.master.raft.replication;

import dev.ashlar.protocol.internal.archive.LogBatch;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.raftlog.RaftLogIOException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads committed entries back from the Raft log. */
final class AppliedEntries {
  private static final Logger LOG = LoggerFactory.getLogger(AppliedEntries.class);

  private AppliedEntries() {}

  /** See {@link dev.ashlar.master.raft.Replicator#appliedEntries}. */
  static Optional<List<LogBatch.Item>> read(RaftLog log, long after, long lastIndex, int maxBytes) {
    List<LogBatch.Item> items = new ArrayList<>();
    long bytes = 0;
    try {
      for (long index = after + 1; index <= lastIndex && bytes < maxBytes; index++) {
        LogEntryProto entry = log.get(index);
        if (entry == null) {
          return Optional.empty();
        }
        if (entry.hasStateMachineLogEntry()) {
          byte[] payload = entry.getStateMachineLogEntry().getLogData().toByteArray();
          items.add(new LogBatch.Item(entry.getTerm(), index, payload));
          bytes += payload.length;
        }
      }
      return Optional.of(items);
    } catch (RaftLogIOException e) {
      LOG.warn("Cannot read the Raft log after entry {}: {}", after, e.getMessage());
      return Optional.empty();
    }
  }
}
