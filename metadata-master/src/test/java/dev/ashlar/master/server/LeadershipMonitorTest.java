package dev.ashlar.master.server;

import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.MasterConfig.Peer;
import dev.ashlar.master.config.MasterIdentity;
import dev.ashlar.master.leader.LeadershipMonitor;
import dev.ashlar.master.leader.content.Migrator;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.RealWorld;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** The thread that starts leader terms and runs the leader's duties. */
final class LeadershipMonitorTest {
  private final MemoryStore store = new MemoryStore();
  private final AtomicInteger rounds = new AtomicInteger();
  private volatile long term = 1;

  /** Only the duties call members(), so its calls count their rounds. */
  private final LocalReplicator log =
      new LocalReplicator(store, 1_000_000_000L) {
        @Override
        public long term() {
          return term;
        }

        @Override
        public List<Member> members() {
          if (rounds.incrementAndGet() == 2) {
            throw new OutOfMemoryError("a test");
          }
          return super.members();
        }
      };

  /** If the thread died, the leader would serve requests but never heal. */
  @Test
  void dutiesContinueAfterAnError() {
    Peer me = new Peer("m1", "r:1", "c:1");
    Metadata metadata = new Metadata(log, store, RealWorld.INSTANCE, null);
    try (LeadershipMonitor leadership =
        new LeadershipMonitor(
            MasterConfig.of("m1", Path.of("unused"), "c:1", "r:1", List.of(me)),
            new MasterIdentity("m1", 1, "", List.of(), false, false),
            metadata,
            new NoChunkServers(),
            new NoChunkServers(),
            () -> {
              throw new UnsupportedOperationException();
            },
            new Migrator(metadata, _ -> FeatureLevel.LATEST))) {
      TestCluster.await("duties after the error", () -> rounds.get() > 2);
      term = 2;
      TestCluster.await("the next term", () -> leadership.leader() != null);
    }
  }
}
