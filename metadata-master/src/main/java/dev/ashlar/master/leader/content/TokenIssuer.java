package dev.ashlar.master.leader.content;

import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.cluster.Tokens;
import dev.ashlar.master.state.table.Rows.TokenKeyRow;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.TokenSigner;
import dev.ashlar.protocol.access.RangeGrant;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentReply.Range;
import dev.ashlar.protocol.message.MasterReply.TokenKey;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Signs block tokens during one leader's term. A key that is new to this leader is not used for 30
 * s if an older one exists, so that heartbeats can first deliver it to the chunk servers.
 * Thread-safe.
 */
public final class TokenIssuer {
  private static final long SETTLE_NS = Duration.ofSeconds(30).toNanos();

  /** The expiry of read tokens is rounded down to this many steps per lifetime. */
  private static final int EXPIRY_STEPS = 16;

  private final long readMs;
  private final long writeMs;
  private final LongSupplier wallMs;
  private List<TokenKeyRow> keys = List.of();
  private int newest;
  private long newestSinceNs;

  /** The cached signer of the key in use. */
  private @Nullable TokenSigner signer;

  /**
   * @param read the lifetime of read tokens
   * @param write the lifetime of write tokens. A slow stream may take long to fill a chunk and
   *     cannot resend it; a writer that lost its lease is fenced by the epoch
   */
  public TokenIssuer(Duration read, Duration write, LongSupplier wallMs) {
    readMs = read.toMillis();
    writeMs = Math.max(readMs, write.toMillis());
    this.wallMs = wallMs;
  }

  public synchronized void update(Topology topology, long nowNs) {
    keys = topology.keys();
    int last = keys.isEmpty() ? 0 : keys.getLast().id();
    if (last != newest) {
      newest = last;
      newestSinceNs = nowNs;
    }
  }

  /** Returns a thread-safe source of tokens whose lifetimes start now. */
  public synchronized Tokens tokens(long nowNs) {
    if (keys.isEmpty()) {
      throw new IllegalStateException("The cluster has no signing key yet");
    }
    boolean settled = keys.size() == 1 || nowNs - newestSinceNs > SETTLE_NS;
    TokenKeyRow key = settled ? keys.getLast() : keys.get(keys.size() - 2);
    // Cached, because creating a signer costs more than most requests.
    if (signer == null || signer.keyId() != key.id()) {
      signer = new TokenSigner(key.id(), key.secret());
    }
    TokenSigner shared = signer;
    long now = wallMs.getAsLong();
    // Rounding gives the readers of a chunk identical tokens, which chunk servers can cache.
    long step = Math.max(1, readMs / EXPIRY_STEPS);
    long readEnd = (now + readMs) / step * step;
    return (chunk, version, rights, epoch, group) -> {
      long end = (rights & BlockToken.WRITE) == 0 ? readEnd : now + writeMs;
      synchronized (shared) {
        return shared.sign(chunk, version, rights, epoch, group, end);
      }
    };
  }

  /** Limits a chunk, which was described with {@link #tokens}, to some of its bytes. */
  ExtentReply.Chunk narrow(ExtentReply.Chunk chunk, List<Range> ranges) {
    ChunkPlace p = chunk.place();
    List<Range> merged = RangeGrant.merge(ranges);
    // An ordinary token also opens earlier versions, which may hold truncated bytes.
    if (p.version() == 1 && merged.equals(List.of(new Range(0, p.storedLength())))) {
      return chunk;
    }
    TokenSigner shared;
    synchronized (this) {
      shared = Objects.requireNonNull(signer);
    }
    BlockToken token;
    synchronized (shared) {
      int[] roots = new int[p.roots().length];
      Arrays.setAll(
          roots, i -> shared.blind(new BlockKey(p.chunk(), p.version(), i), p.roots()[i]));
      token =
          shared.narrow(
              p.token(),
              RecordCodec.encode(
                  new RangeGrant(chunk.policy(), p.storedLength(), merged, p.blocks(), roots)));
    }
    return new ExtentReply.Chunk(
        chunk.policy(),
        new ChunkPlace(
            p.index(),
            p.chunk(),
            p.version(),
            p.lostBlocks(),
            p.storedLength(),
            p.validLength(),
            p.group(),
            p.groupEpoch(),
            p.blocks(),
            new int[0],
            token),
        chunk.shared());
  }

  public synchronized List<TokenKey> keys() {
    return keys.stream().map(k -> new TokenKey(k.id(), k.secret())).toList();
  }
}
