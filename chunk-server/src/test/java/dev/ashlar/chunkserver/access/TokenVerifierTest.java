package dev.ashlar.chunkserver.access;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.TokenSigner;
import dev.ashlar.protocol.message.MasterReply.TokenKey;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

class TokenVerifierTest {
  private static final byte[] SECRET =
      "a secret of the cluster".getBytes(java.nio.charset.StandardCharsets.UTF_8);
  private static final int BOTH = BlockToken.READ | BlockToken.WRITE;

  private final BlockKey block = new BlockKey(7, 3, 1);
  private final TokenSigner signer = new TokenSigner(5, SECRET);
  private long nowMs = 1_000;
  private final TokenVerifier gate = new TokenVerifier(() -> nowMs);

  private void knowKeys() {
    gate.keys(List.of(new TokenKey(4, new byte[] {1}), new TokenKey(5, SECRET)));
  }

  @Test
  void acceptsValidTokensRepeatedly() {
    knowKeys();
    BlockToken t = signer.sign(7, 3, BOTH, 9, 2, 2_000);
    for (int i = 0; i < 3; i++) {
      assertDoesNotThrow(() -> gate.checkWrite(t, block, 2));
      assertDoesNotThrow(() -> gate.checkRead(t, block));
    }
    BlockToken later = signer.sign(7, 4, BlockToken.READ, 0, 2, 2_000);
    assertDoesNotThrow(() -> gate.checkRead(later, block));
    BlockToken any = signer.sign(BlockToken.ANY_CHUNK, 0, BlockToken.READ, 0, 0, 2_000);
    assertDoesNotThrow(() -> gate.checkRead(any, block));
    assertDoesNotThrow(() -> gate.checkReadAll(any));
  }

  @Test
  void measuresExpiryByTheClockOfTheLeaderThatSigned() {
    knowKeys();
    nowMs = 9_000_000;
    BlockToken t = signer.sign(7, 3, BOTH, 9, 2, 2_000);
    refuses(ErrorCode.BAD_TOKEN, () -> gate.checkRead(t, block));
    gate.clock(1_000);
    assertDoesNotThrow(() -> gate.checkRead(t, block));
    nowMs += 1_000;
    refuses(ErrorCode.BAD_TOKEN, () -> gate.checkRead(t, block));
  }

  @Test
  void asksToRetryWhileItKnowsNoKeys() {
    refuses(ErrorCode.RETRY, () -> gate.checkRead(signer.sign(7, 3, BOTH, 9, 2, 2_000), block));
  }

  @Test
  void refusesOtherChunksVersionsGroupsAndRights() {
    knowKeys();
    refuses(
        ErrorCode.BAD_TOKEN, () -> gate.checkWrite(signer.sign(8, 3, BOTH, 9, 2, 2_000), block, 2));
    refuses(
        ErrorCode.BAD_TOKEN, () -> gate.checkWrite(signer.sign(7, 4, BOTH, 9, 2, 2_000), block, 2));
    refuses(
        ErrorCode.BAD_TOKEN, () -> gate.checkWrite(signer.sign(7, 3, BOTH, 9, 3, 2_000), block, 2));
    refuses(
        ErrorCode.BAD_TOKEN,
        () -> gate.checkWrite(signer.sign(7, 3, BlockToken.READ, 9, 2, 2_000), block, 2));
    refuses(
        ErrorCode.BAD_TOKEN,
        () -> gate.checkWrite(signer.sign(BlockToken.ANY_CHUNK, 3, BOTH, 9, 2, 2_000), block, 2));
    refuses(ErrorCode.BAD_TOKEN, () -> gate.checkRead(signer.sign(8, 3, BOTH, 9, 2, 2_000), block));
    refuses(ErrorCode.BAD_TOKEN, () -> gate.checkRead(signer.sign(7, 2, BOTH, 9, 2, 2_000), block));
    refuses(
        ErrorCode.BAD_TOKEN,
        () -> gate.checkRead(signer.sign(7, 3, BlockToken.WRITE, 9, 2, 2_000), block));
    refuses(ErrorCode.BAD_TOKEN, () -> gate.checkReadAll(signer.sign(7, 3, BOTH, 9, 2, 2_000)));
  }

  @Test
  void refusesExpiredTokensAlsoIfTheyWereSeenBefore() {
    knowKeys();
    BlockToken t = signer.sign(7, 3, BOTH, 9, 2, 2_000);
    assertDoesNotThrow(() -> gate.checkRead(t, block));
    nowMs = 2_000;
    refuses(ErrorCode.BAD_TOKEN, () -> gate.checkRead(t, block));
  }

  @Test
  void refusesForgeriesOfATokenItHasSeen() {
    knowKeys();
    BlockToken t = signer.sign(7, 3, BOTH, 9, 2, 2_000);
    assertDoesNotThrow(() -> gate.checkRead(t, block));
    refuses(
        ErrorCode.BAD_TOKEN,
        () -> gate.checkRead(new BlockToken(7, 3, BOTH, 10, 2, 2_000, 5, t.mac()), block));
    refuses(
        ErrorCode.BAD_TOKEN,
        () -> gate.checkRead(new BlockToken(7, 3, BOTH, 9, 2, 9_000, 5, t.mac()), block));
    refuses(
        ErrorCode.BAD_TOKEN,
        () -> gate.checkRead(new BlockToken(7, 3, BOTH, 9, 2, 2_000, 5, new byte[32]), block));
    refuses(
        ErrorCode.BAD_TOKEN,
        () -> gate.checkRead(new BlockToken(7, 3, BOTH, 9, 2, 2_000, 5, new byte[0]), block));
    refuses(
        ErrorCode.BAD_TOKEN,
        () -> gate.checkRead(new BlockToken(7, 3, BOTH, 9, 2, 2_000, 3, t.mac()), block));
  }

  @Test
  void forgetsTokensOfAKeyThatWasTakenOutOfUse() {
    knowKeys();
    BlockToken t = signer.sign(7, 3, BOTH, 9, 2, 2_000);
    assertDoesNotThrow(() -> gate.checkRead(t, block));
    gate.keys(List.of(new TokenKey(6, new byte[] {2})));
    refuses(ErrorCode.BAD_TOKEN, () -> gate.checkRead(t, block));
  }

  @Test
  void asksToRetryWithAKeyThatTheNextHeartbeatWillBring() {
    knowKeys();
    for (int later : new int[] {6, 5 + 60}) { // keys are numbered by the minute
      BlockToken t = new TokenSigner(later, SECRET).sign(7, 3, BOTH, 9, 2, 2_000);
      refuses(ErrorCode.RETRY, () -> gate.checkRead(t, block));
    }
  }

  private static void refuses(ErrorCode code, Executable check) {
    assertEquals(code, assertThrows(AshlarException.class, check).code());
  }
}
