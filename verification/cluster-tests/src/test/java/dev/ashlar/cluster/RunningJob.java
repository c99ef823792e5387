package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.volume.reclaim.VolumeReclaimer;
import java.io.IOException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.locks.LockSupport;

/** Runs the job of the stores in the background, which a secure {@link InProcessCluster} lacks. */
final class RunningJob implements AutoCloseable {
  private static final long PAUSE_NS = 50_000_000;

  private final AshlarFileSystem fs;
  private final ExecutorService thread = Executors.newSingleThreadExecutor();
  private final Future<?> rounds;
  private volatile boolean stopped;

  RunningJob(InProcessCluster cluster) throws IOException {
    fs = cluster.connect(cluster.issue(PeerIdentity.of("running-job", IdentityRole.MASTER)));
    VolumeReclaimer job = new VolumeReclaimer(fs, RealWorld.INSTANCE);
    rounds =
        thread.submit(() -> {
          while (!stopped) {
            var _ = job.round();
            LockSupport.parkNanos(PAUSE_NS);
          }
          return null;
        });
  }

  @Override
  public void close() {
    stopped = true;
    try (fs;
        thread) {
      assertDoesNotThrow(() -> rounds.get());
    }
  }
}
