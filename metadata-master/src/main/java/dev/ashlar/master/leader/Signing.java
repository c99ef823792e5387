package dev.ashlar.master.leader;

import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.Tokens;
import dev.ashlar.master.state.table.Rows.TokenKeyRow;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.TokenSigner;
import dev.ashlar.protocol.message.MasterReply.TokenKey;
import java.time.Duration;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Signs tokens while this master leads. A key that this leader has just met is not used while there
 * is an older one: the chunk servers hear of it with their heartbeats. Thread-safe.
 */
final class Signing {
  private static final long SETTLE_NS = Duration.ofSeconds(30).toNanos();

  /** Permissions to read end at so many moments in the time that one lasts. */
  private static final int ENDS = 16;

  private final long readMs;
  private final long writeMs;
  private final LongSupplier wallMs;
  private List<TokenKeyRow> keys = List.of();
  private int newest;
  private long newestSinceNs;

  /** Of the key in use. */
  private @Nullable TokenSigner signer;

  /**
   * @param read how long permissions to read last
   * @param write the same for writing: a slow stream may take long to fill a chunk, and cannot send
   *     it again. Whoever lost its lease is kept out by the epoch
   */
  Signing(Duration read, Duration write, LongSupplier wallMs) {
    readMs = read.toMillis();
    writeMs = Math.max(readMs, write.toMillis());
    this.wallMs = wallMs;
  }

  synchronized void update(Topology topology, long nowNs) {
    keys = topology.keys();
    int last = keys.isEmpty() ? 0 : keys.getLast().id();
    if (last != newest) {
      newest = last;
      newestSinceNs = nowNs;
    }
  }

  /** With lives from now on; thread-safe, too. */
  synchronized Tokens tokens(long nowNs) {
    if (keys.isEmpty()) {
      throw new IllegalStateException("The cluster has no signing key yet");
    }
    boolean settled = keys.size() == 1 || nowNs - newestSinceNs > SETTLE_NS;
    TokenKeyRow key = settled ? keys.getLast() : keys.get(keys.size() - 2);
    TokenSigner used = signer;
    if (used == null || used.keyId() != key.id()) {
      used = new TokenSigner(key.id(), key.secret()); // dearer than most answers without a token
      signer = used;
    }
    TokenSigner shared = used;
    long now = wallMs.getAsLong();
    // The same for all who read a chunk for a while: chunk servers know it when it comes again.
    long step = Math.max(1, readMs / ENDS);
    long readEnd = (now + readMs) / step * step;
    return (chunk, version, rights, epoch, group) -> {
      long end = (rights & BlockToken.WRITE) == 0 ? readEnd : now + writeMs;
      synchronized (shared) {
        return shared.sign(chunk, version, rights, epoch, group, end);
      }
    };
  }

  synchronized List<TokenKey> keys() {
    return keys.stream().map(k -> new TokenKey(k.id(), k.secret())).toList();
  }
}
