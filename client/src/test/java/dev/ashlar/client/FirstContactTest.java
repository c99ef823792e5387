package dev.ashlar.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.Policy;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** What a client learns from the first master that it reaches. */
class FirstContactTest {
  @Test
  void libraryOutlivesTheOnlyMasterThatItWasGiven() throws Exception {
    try (FakeCluster cluster = new FakeCluster(1, Policy.parse("mirror-1"), 3)) {
      List<String> all = cluster.config().masters();
      try (AshlarFileSystem fs =
          AshlarFileSystem.connect(ClientConfig.of(all.subList(0, 1)), null)) {
        CompletableFuture<List<String>> learned = new CompletableFuture<>();
        fs.admin().watchMasters(learned::complete);
        fs.admin().announce("test", "asks at once");
        assertEquals(all, learned.get(20, TimeUnit.SECONDS));
        cluster.masters.getFirst().close();
        cluster.leader = 2;
        assertEquals(all, fs.admin().masterAddresses());
      }
    }
  }

  @Test
  void clusterBeforeThePreviousReleaseGetsNoCommand() throws Exception {
    try (FakeCluster cluster = new FakeCluster(1, Policy.parse("mirror-1"), 1);
        AshlarFileSystem fs = AshlarFileSystem.connect(cluster.config(), null)) {
      cluster.state.supportedLevel = FeatureLevel.PREVIOUS - 1;
      AshlarException refusal = assertThrows(AshlarException.class, () -> fs.unlink(1, "a"));
      assertEquals(ErrorCode.UNSUPPORTED_VERSION, refusal.code());
      assertTrue(refusal.getMessage().contains("on all masters"), refusal::getMessage);
      assertEquals(0, cluster.state.count("Submit"));
    }
  }
}
