package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.testing.Seed;
import dev.ashlar.torture.Await;
import dev.ashlar.torture.NameHistory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Checks that concurrent operations on a few names are linearizable while leaders are killed and
 * paused (P4 in CONSISTENCY.md). Files are identified by their mode bits.
 */
@Tag("slow")
class MetadataHistoryTest {
  private static final int CLIENTS = 4;
  private static final int DIRECTORIES = 3 * Integer.getInteger("ashlar.rounds", 1);
  private static final int OPERATIONS_EACH = 40;

  @Test
  void historiesOfNamesAreLinearizableOverLeaderKills() throws Exception {
    Random random = Seed.random();
    try (LocalCluster cluster = LocalCluster.start(3, 2, "mirror-2");
        ExecutorService threads =
            Executors.newFixedThreadPool(
                CLIENTS, Thread.ofPlatform().name("history-", 0).factory())) {
      List<AshlarFileSystem> clients = new ArrayList<>();
      for (int c = 0; c < CLIENTS; c++) {
        clients.add(
            AshlarFileSystem.connect(
                ClientConfig.of(cluster.address()).withMasterDeadline(Duration.ofSeconds(20))));
      }
      for (int d = 0; d < DIRECTORIES; d++) {
        long directory = clients.getFirst().mkdirs("/history-" + d, 0755).inode();
        NameHistory history = new NameHistory(directory);
        List<Future<?>> running = new ArrayList<>();
        for (int c = 0; c < CLIENTS; c++) {
          int client = c;
          Random clientRandom = new Random(random.nextLong());
          running.add(
              threads.submit(() -> {
                for (int i = 0; i < OPERATIONS_EACH; i++) {
                  history.once(client, clients.get(client), clientRandom);
                }
              }));
        }
        injectFault(cluster, clients.getFirst(), d);
        for (Future<?> client : running) {
          client.get(120, TimeUnit.SECONDS);
        }
        cluster.up();
        assertEquals(Optional.empty(), history.violation(), "directory " + d);
      }
      clients.forEach(AshlarFileSystem::close);
    }
  }

  /**
   * Depending on the round, kills the leader, pauses it until another is elected, or does nothing.
   */
  private static void injectFault(LocalCluster cluster, AshlarFileSystem client, int round)
      throws AshlarException {
    String leader = client.admin().status().leader();
    if (round % 3 == 0) {
      cluster.kill(leader);
    } else if (round % 3 == 1) {
      cluster.signal(leader, "STOP");
      try {
        Await.until(
            "another leader",
            Duration.ofSeconds(30),
            () ->
                !client.admin().status().leader().equals(leader)
                    && !client.admin().status().leader().isEmpty());
      } finally {
        cluster.signal(leader, "CONT");
      }
    }
  }
}
