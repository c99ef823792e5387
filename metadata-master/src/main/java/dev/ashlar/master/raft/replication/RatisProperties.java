package dev.ashlar.master.raft.replication;

import dev.ashlar.master.raft.RaftSettings;
import dev.ashlar.master.raft.transport.PeerRpcType;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.RaftConfigKeys;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.RaftServerConfigKeys.Log;
import org.apache.ratis.server.RaftServerConfigKeys.Rpc;
import org.apache.ratis.server.RaftServerConfigKeys.Snapshot;
import org.apache.ratis.util.SizeInBytes;
import org.apache.ratis.util.TimeDuration;

/** Builds the Ratis configuration. Reads are not configured, because Ratis reads are never used. */
final class RatisProperties {

  private static final long FIRST_TIMEOUT_MS = 300;
  private static final long FIRST_TIMEOUT_STEP_MS = 1000;

  private RatisProperties() {}

  /**
   * @param rank this master's position among the founding members, from 0
   */
  static RaftProperties of(Path dir, RaftSettings s, int rank) {
    RaftProperties p = new RaftProperties();
    RaftConfigKeys.Rpc.setType(p, new PeerRpcType()); // the gRPC transport wakes too many threads
    RaftServerConfigKeys.setStorageDir(
        p, List.of(dir.resolve("log").toFile())); // both default to the system's temp directory
    RaftServerConfigKeys.setRemovedGroupsDir(p, dir.resolve("removed").toFile());
    RaftServerConfigKeys.setStagingTimeout(p, seconds(30)); // a new member may start slowly
    RaftServerConfigKeys.setCloseThreshold(
        p, TimeDuration.valueOf(365, TimeUnit.DAYS)); // do not shut down after a long pause
    elections(p, s, rank);
    log(p, s);
    snapshots(p);
    RaftServerConfigKeys.RetryCache.setExpiryTime(
        p, seconds(10)); // covers requests in flight; sessions cover the rest
    RaftServerConfigKeys.Write.setElementLimit(p, 4096); // back-pressure, answered as RETRY
    RaftServerConfigKeys.Write.setByteLimit(p, SizeInBytes.valueOf("64MB"));
    return p;
  }

  private static void elections(RaftProperties p, RaftSettings s, int rank) {
    Rpc.setTimeoutMin(p, time(s.timeoutMin()));
    Rpc.setTimeoutMax(p, time(s.timeoutMax()));
    Rpc.setSleepTime(p, millis(100)); // retry interval for an unresponsive follower
    // At startup there is no leader to wait for. Masters that start together are slow at first, so
    // their first timeouts are staggered by rank to avoid split votes. A candidate also waits this
    // long for replies.
    long firstTimeoutMs = FIRST_TIMEOUT_MS + rank * FIRST_TIMEOUT_STEP_MS;
    Rpc.setFirstElectionTimeoutMin(p, millis(firstTimeoutMs));
    Rpc.setFirstElectionTimeoutMax(p, millis(firstTimeoutMs + 100));
  }

  private static void log(RaftProperties p, RaftSettings s) {
    Log.setUseMemory(p, false);
    Log.setAsyncFlushEnabled(p, false); // both modes acknowledge before the sync
    Log.setUnsafeFlushEnabled(p, false);
    Log.StateMachineData.setSync(
        p, false); // wait for the state machine's flush after the log sync, not before
    Log.setCorruptionPolicy(
        p, Log.CorruptionPolicy.EXCEPTION); // never drop acknowledged entries silently
    Log.setAppendEntriesComposeEnabled(p, false); // PeerRpc keeps them in order, with fewer threads
    Log.setLogMetadataEnabled(
        p, false); // saves a second entry and sync per command; the commit index is learned again
    Log.setSegmentSizeMax(p, SizeInBytes.valueOf(s.segmentBytes()));
    Log.setPreallocatedSize(p, SizeInBytes.valueOf(Math.min(s.segmentBytes(), 4 << 20)));
    // Must fit the largest entry. All of it becomes resident, so keep it small.
    Log.setWriteBufferSize(p, SizeInBytes.valueOf(RaftSettings.MAX_ENTRY_BYTES + (64 << 10)));
    Log.setSegmentCacheNumMax(p, 2); // saves heap
    Log.setSegmentCacheSizeMax(p, SizeInBytes.valueOf("64MB"));
    Log.setPurgeUptoSnapshotIndex(p, true); // a dead member must not pin the log
    Log.setPurgePreservationLogNum(p, 0); // SnapshotPolicy decides what is kept
    Log.setPurgeGap(p, 1);
    Log.Appender.setBufferElementLimit(p, 1024);
    Log.Appender.setBufferByteLimit(p, SizeInBytes.valueOf(RaftSettings.MAX_ENTRY_BYTES));
    Log.Appender.setSnapshotChunkSizeMax(p, SizeInBytes.valueOf(RaftSettings.MAX_ENTRY_BYTES));
  }

  private static void snapshots(RaftProperties p) {
    Snapshot.setAutoTriggerEnabled(p, false); // SnapshotManager triggers them itself
    Snapshot.setTriggerWhenStopEnabled(p, false); // a stop must not wait for a copy
    Snapshot.setTriggerWhenRemoveEnabled(p, false);
  }

  private static TimeDuration time(Duration d) {
    return millis(d.toMillis());
  }

  private static TimeDuration seconds(long n) {
    return TimeDuration.valueOf(n, TimeUnit.SECONDS);
  }

  private static TimeDuration millis(long n) {
    return TimeDuration.valueOf(n, TimeUnit.MILLISECONDS);
  }
}
