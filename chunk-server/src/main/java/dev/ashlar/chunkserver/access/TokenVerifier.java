package dev.ashlar.chunkserver.access;

import dev.ashlar.chunkserver.mask.MaskedChunk;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.TokenSigner;
import dev.ashlar.protocol.access.RangeGrant;
import dev.ashlar.protocol.message.MasterReply.TokenKey;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Authorizes requests by verifying the block tokens that the master signed, with the keys from the
 * last heartbeat reply. Verified tokens are cached, since many requests for a block use the same
 * token. Thread-safe.
 */
public final class TokenVerifier {
  /** The capacity of the token cache, which is cleared when full. */
  static final int MAX_CACHED_TOKENS = 8192;

  private final LongSupplier clockMs;
  private volatile KeyRing keyRing = new KeyRing(List.of());

  /** The leader's wall clock minus the local one, in ms. */
  private volatile long aheadMs;

  /**
   * @param clockMs wall clock, ms since 1970: what {@link BlockToken#expiresMs} is measured against
   */
  public TokenVerifier(LongSupplier clockMs) {
    this.clockMs = clockMs;
  }

  /** Installs the keys from a heartbeat reply. Tokens signed with any other key become invalid. */
  public void keys(List<TokenKey> keys) {
    KeyRing now = keyRing;
    if (!now.same(keys)) {
      keyRing = new KeyRing(keys);
    }
  }

  /**
   * Records the leader's wall clock in ms since 1970, or 0 if it sent none. Tokens expire by that
   * clock, because otherwise a leader whose clock is an hour behind would issue only expired
   * tokens.
   */
  public void clock(long leaderMs) {
    aheadMs = leaderMs == 0 ? 0 : leaderMs - clockMs.getAsLong();
  }

  /** The leader's wall clock as estimated from the last heartbeat. */
  public long leaderClockMs() {
    return clockMs.getAsLong() + aheadMs;
  }

  /**
   * Requires the read right for this chunk, or for all chunks, and a version no higher than the
   * token's.
   */
  public void checkRead(BlockToken token, BlockKey block) throws AshlarException {
    if ((token.rights() & BlockToken.INSPECT) != 0) {
      throw refused(
          "a client's token for all chunks cannot read them; update the client, or use an admin's credentials");
    }
    checkInspect(token, block);
  }

  /** Like {@link #checkRead}, for the length and the checksum of a block. */
  public void checkInspect(BlockToken token, BlockKey block) throws AshlarException {
    check(token, BlockToken.READ | BlockToken.INSPECT);
    if (token.chunk() != BlockToken.ANY_CHUNK
        && (token.chunk() != block.chunk() || block.version() > token.version())) {
      throw refused(
          "the token is for chunk "
              + Long.toHexString(token.chunk())
              + " up to version "
              + token.version()
              + ", not for "
              + block);
    }
  }

  /** Requires the write right for exactly this chunk, version and placement group. */
  public void checkWrite(BlockToken token, BlockKey block, long group) throws AshlarException {
    check(token, BlockToken.WRITE);
    if (token.chunk() != block.chunk()
        || token.version() != block.version()
        || token.group() != group) {
      throw refused(
          "the token is for chunk "
              + Long.toHexString(token.chunk())
              + " version "
              + token.version()
              + " in group "
              + token.group()
              + ", not for "
              + block
              + " in group "
              + group);
    }
  }

  /** Requires the right to read or inspect all chunks. */
  public void checkReadAll(BlockToken token) throws AshlarException {
    check(token, BlockToken.READ | BlockToken.INSPECT);
    if (token.chunk() != BlockToken.ANY_CHUNK) {
      throw refused("listing blocks needs a token for all chunks");
    }
  }

  /** The view that a range token opens, and a token with which servers read the stored bytes. */
  public record Masked(MaskedChunk chunk, BlockToken wholeChunk) {}

  /** Checks a token with {@link BlockToken#READ_RANGES}, which is for exactly one chunk version. */
  public Masked checkRanges(BlockToken token, BlockKey block) throws AshlarException {
    TokenSigner signer = check(token, BlockToken.READ_RANGES);
    if (token.chunk() != block.chunk() || token.version() != block.version()) {
      throw refused("the token is not for " + block);
    }
    MaskedChunk chunk =
        new MaskedChunk(
            RangeGrant.of(token),
            (index, root) -> {
              synchronized (signer) {
                return signer.blind(new BlockKey(block.chunk(), block.version(), index), root);
              }
            });
    synchronized (signer) {
      return new Masked(
          chunk,
          signer.sign(
              token.chunk(),
              token.version(),
              BlockToken.READ,
              0,
              token.group(),
              token.expiresMs()));
    }
  }

  /** Returns the key that signed the token. */
  private TokenSigner check(BlockToken token, int right) throws AshlarException {
    KeyRing now = keyRing;
    if (now.signers.isEmpty()) {
      throw new AshlarException(
          ErrorCode.RETRY, "this chunk server has not reached a master yet and knows no keys");
    }
    if ((token.rights() & right) == 0) {
      throw refused(
          "the token does not grant permission to "
              + (right == BlockToken.WRITE ? "write" : "read"));
    }
    if (token.expiresMs() <= clockMs.getAsLong() + aheadMs) {
      throw refused("the token has expired; ask the master for a new one");
    }
    return now.verify(token);
  }

  private static AshlarException refused(String reason) {
    return new AshlarException(ErrorCode.BAD_TOKEN, "Refused: " + reason);
  }

  /** One set of signing keys and the tokens verified with them. */
  private static final class KeyRing {
    final Map<Integer, TokenSigner> signers = new HashMap<>();
    private final List<TokenKey> keys;
    private final int newest;

    /** By the first bytes of the signature, which are as good as random. */
    private final Map<Long, BlockToken> verified = new ConcurrentHashMap<>();

    KeyRing(List<TokenKey> keys) {
      this.keys = List.copyOf(keys);
      int max = 0;
      for (TokenKey k : keys) {
        signers.put(k.id(), new TokenSigner(k.id(), k.secret()));
        max = Math.max(max, k.id());
      }
      newest = max;
    }

    boolean same(List<TokenKey> others) {
      if (others.size() != keys.size()) {
        return false;
      }
      for (int i = 0; i < others.size(); i++) {
        if (others.get(i).id() != keys.get(i).id()
            || !Arrays.equals(others.get(i).secret(), keys.get(i).secret())) {
          return false;
        }
      }
      return true;
    }

    TokenSigner verify(BlockToken t) throws AshlarException {
      TokenSigner signer = signers.get(t.keyId());
      if (signer == null) {
        if (t.keyId() > newest) {
          // Key ids grow with time, so this key may be about to arrive. A forged id gets only
          // retries.
          throw new AshlarException(
              ErrorCode.RETRY,
              "the token is signed with a key that this server has not received yet");
        }
        throw refused(
            "the token is signed with key " + t.keyId() + ", which the cluster does not use");
      }
      boolean ranged = t.rights() == BlockToken.READ_RANGES;
      if (ranged ? t.mac().length <= 32 : t.mac().length != 32) {
        throw refused("the signature has " + t.mac().length + " bytes");
      }
      Long key = ByteBuffer.wrap(t.mac()).getLong();
      if (sameToken(t, verified.get(key))) {
        return signer;
      }
      boolean good;
      synchronized (signer) {
        good = signer.signed(t);
      }
      if (!good) {
        throw refused("the token's signature is wrong");
      }
      if (verified.size() >= MAX_CACHED_TOKENS) {
        verified.clear();
      }
      if (!ranged) { // a grant can be large
        verified.put(key, t);
      }
      return signer;
    }
  }

  /** Compares the signatures by value, unlike the record's own method. */
  private static boolean sameToken(BlockToken a, @Nullable BlockToken b) {
    return b != null
        && a.chunk() == b.chunk()
        && a.version() == b.version()
        && a.rights() == b.rights()
        && a.epoch() == b.epoch()
        && a.group() == b.group()
        && a.expiresMs() == b.expiresMs()
        && a.keyId() == b.keyId()
        && Arrays.equals(a.mac(), b.mac());
  }
}
