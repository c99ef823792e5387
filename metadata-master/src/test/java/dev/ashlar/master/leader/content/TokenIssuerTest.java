package dev.ashlar.master.leader.content;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.MetadataState;
import dev.ashlar.master.state.cluster.Tokens;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.TokenSigner;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

final class TokenIssuerTest {
  private static final byte[] SECRET = new byte[32];

  private long wallMs = 1000;

  /** A chunk may take that long to fill, and the writer may have no other copy of its bytes. */
  @Test
  void writeTokenLastsADay() {
    Tokens tokens = issuer().tokens(0);
    assertEquals(3_600_000, tokens.issue(1, 1, BlockToken.READ, 0, 1).expiresMs());
    assertEquals(
        86_401_000, tokens.issue(1, 1, BlockToken.READ | BlockToken.WRITE, 1, 1).expiresMs());
  }

  /** A chunk server need not verify a token that it has seen before. */
  @Test
  void recentReadTokenIsReused() {
    TokenIssuer issuer = issuer();
    BlockToken first = issuer.tokens(0).issue(1, 1, BlockToken.READ, 0, 1);
    wallMs = 200_000;
    BlockToken second = issuer.tokens(0).issue(1, 1, BlockToken.READ, 0, 1);
    assertEquals(first.expiresMs(), second.expiresMs());
    assertArrayEquals(first.mac(), second.mac());
    wallMs = 300_000;
    assertNotEquals(
        first.expiresMs(), issuer.tokens(0).issue(1, 1, BlockToken.READ, 0, 1).expiresMs());
  }

  /** All requests share the key's signer. */
  @Test
  void concurrentlyIssuedTokensAreValid() throws Exception {
    TokenIssuer issuer = issuer();
    TokenSigner proof = new TokenSigner(1, SECRET);
    try (ExecutorService threads =
        Executors.newFixedThreadPool(4, Thread.ofPlatform().name("sign-", 0).factory())) {
      List<Callable<List<BlockToken>>> signers =
          Collections.nCopies(
              4,
              () ->
                  LongStream.range(0, 5_000)
                      .mapToObj(i -> issuer.tokens(0).issue(i, 1, BlockToken.READ, 0, 1))
                      .toList());
      for (Future<List<BlockToken>> made : threads.invokeAll(signers)) {
        for (BlockToken token : made.get()) {
          assertTrue(proof.signed(token), token::toString);
        }
      }
    }
  }

  private TokenIssuer issuer() {
    MemoryStore store = new MemoryStore();
    try (WriteTxn txn = store.write()) {
      new MetadataState().apply(txn, new LogCommand.InitCluster(1, "mirror-1", 1, SECRET), 1);
      txn.commit();
    }
    TokenIssuer issuer = new TokenIssuer(Duration.ofHours(1), Duration.ofDays(1), () -> wallMs);
    try (ReadTxn txn = store.read()) {
      issuer.update(Topology.load(SnapshotView.tables(txn)), 0);
    }
    return issuer;
  }
}
