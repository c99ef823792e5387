package dev.ashlar.protocol.security;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.InstantSource;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/** Applies revocation and expiry to new and to open connections. Thread-safe. */
public final class AuthenticatedPeers {
  private final InstantSource clock;
  private final Map<String, Long> revocations = new ConcurrentHashMap<>();
  private final Set<Watch> watches = ConcurrentHashMap.newKeySet();

  AuthenticatedPeers(InstantSource clock) {
    this.clock = clock;
  }

  /** The registration of an open connection. Close it with the connection. */
  public final class Watch implements AutoCloseable {
    private final PeerIdentity peer;
    private final boolean endsAtExpiry;
    private final Consumer<String> disconnect;

    private Watch(PeerIdentity peer, boolean endsAtExpiry, Consumer<String> disconnect) {
      this.peer = peer;
      this.endsAtExpiry = endsAtExpiry;
      this.disconnect = disconnect;
    }

    @Override
    public void close() {
      watches.remove(this);
    }
  }

  /**
   * Adds revocations, by name and latest issue time in ms, and applies them to open connections.
   */
  public void revoke(Map<String, Long> issuedUntilMs) {
    issuedUntilMs.forEach((name, time) -> revocations.merge(name, time, Math::max));
    recheck();
  }

  /** A view of all revocations, in the form that {@link #revoke} takes. */
  public Map<String, Long> revocations() {
    return Collections.unmodifiableMap(revocations);
  }

  public boolean isRevoked(PeerIdentity peer) {
    Long issuedUntilMs = revocations.get(peer.name());
    return issuedUntilMs != null && peer.issued().toEpochMilli() <= issuedUntilMs;
  }

  /**
   * Identifies the peer of a completed handshake.
   *
   * @throws AshlarException PERMISSION if its certificate is missing, revoked or expired
   */
  public PeerIdentity authenticate(SSLSession session) throws AshlarException {
    PeerIdentity peer;
    try {
      peer = IdentityUri.decode((X509Certificate) session.getPeerCertificates()[0]);
    } catch (SSLPeerUnverifiedException | CertificateException e) {
      throw new AshlarException(
          ErrorCode.PERMISSION, "Authentication failed: " + e.getMessage(), e);
    }
    String refusal = refusal(peer, true); // A resumed session skips the handshake's expiry check.
    if (refusal != null) {
      throw new AshlarException(ErrorCode.PERMISSION, refusal);
    }
    return peer;
  }

  /**
   * Registers an open connection.
   *
   * @param disconnect called once, with the reason, when the certificate is revoked or expires.
   *     Must not block
   */
  public Watch watch(PeerIdentity peer, Consumer<String> disconnect) {
    return register(new Watch(peer, true, disconnect));
  }

  /** Like {@link #watch}, for a peer that cannot reconnect: its connection outlives expiry. */
  public Watch watchRevocation(PeerIdentity peer, Consumer<String> disconnect) {
    return register(new Watch(peer, false, disconnect));
  }

  private Watch register(Watch watch) {
    watches.add(watch);
    return watch;
  }

  /** The distinct certificates on open connections. */
  public List<PeerIdentity> connected() {
    return watches.stream().map(watch -> watch.peer).distinct().toList();
  }

  void recheck() {
    for (Watch watch : List.copyOf(watches)) {
      String refusal = refusal(watch.peer, watch.endsAtExpiry);
      if (refusal != null && watches.remove(watch)) {
        watch.disconnect.accept(refusal);
      }
    }
  }

  private @Nullable String refusal(PeerIdentity peer, boolean checkExpiry) {
    if (isRevoked(peer)) {
      return "The certificate of " + peer + " is revoked: ask an administrator for new credentials";
    }
    if (checkExpiry && clock.instant().isAfter(peer.expires())) {
      return "The certificate of "
          + peer
          + " expired at "
          + peer.expires()
          + ": renew it with 'ashlar security renew'";
    }
    return null;
  }
}
