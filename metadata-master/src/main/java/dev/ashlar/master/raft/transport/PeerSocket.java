package dev.ashlar.master.raft.transport;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.security.AuthenticatedPeers;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.HandshakeLimit;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.protocol.security.TlsFailure;
import java.io.EOFException;
import java.io.IOException;
import java.net.Socket;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocket;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A connection between masters, with mutual TLS if there are credentials. */
final class PeerSocket implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(PeerSocket.class);

  private final Socket tcp;
  private final @Nullable Credentials credentials;
  private final @Nullable PeerIdentity own;
  private volatile AuthenticatedPeers.@Nullable Watch watch;

  PeerSocket(Socket tcp, @Nullable Credentials credentials) {
    this.tcp = tcp;
    this.credentials = credentials;
    own = credentials == null ? null : credentials.identity();
  }

  /**
   * Returns the socket to read and write. The caller closes this object instead of it.
   *
   * @throws AshlarException if the peer has no valid master certificate
   */
  Socket authenticate(boolean connecting, HandshakeLimit limit) throws IOException {
    if (credentials == null) {
      return tcp;
    }
    SSLSocket tls =
        (SSLSocket)
            credentials
                .sslContext()
                .getSocketFactory()
                .createSocket(tcp, tcp.getInetAddress().getHostAddress(), tcp.getPort(), true);
    tls.setUseClientMode(connecting);
    tls.setNeedClientAuth(true);
    tls.setEnabledProtocols(new String[] {Credentials.PROTOCOL});
    try (HandshakeLimit.Ticket _ = limit.begin(this::close)) {
      tls.startHandshake();
    } catch (SSLException e) {
      if (!connecting && e.getCause() instanceof EOFException end) {
        throw end; // a check of the port, which is no refusal
      }
      throw new AshlarException(ErrorCode.PERMISSION, TlsFailure.describe(e), e);
    }
    PeerIdentity peer = credentials.peers().authenticate(tls.getSession());
    if (peer.role() != IdentityRole.MASTER) {
      throw TlsFailure.refusal(peer + " has the wrong role: only masters take part in Raft");
    }
    watch = credentials.peers().watch(peer, _ -> close());
    return tls;
  }

  /** Whether this master has renewed its certificate since the handshake. */
  boolean isOutdated() {
    return credentials != null && !credentials.identity().equals(own);
  }

  /** Never blocks, unlike SSLSocket.close, which waits for a stalled writer. For any thread. */
  @Override
  public void close() {
    AuthenticatedPeers.Watch registered = watch;
    if (registered != null) {
      registered.close();
    }
    try {
      tcp.close();
    } catch (IOException e) {
      LOG.debug("A connection between masters did not close cleanly: {}", e.toString());
    }
  }
}
