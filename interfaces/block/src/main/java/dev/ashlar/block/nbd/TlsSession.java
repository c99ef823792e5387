package dev.ashlar.block.nbd;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.security.AuthenticatedPeers;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.HandshakeLimit;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.protocol.security.TlsFailure;
import io.netty.buffer.PooledByteBufAllocator;
import io.netty.util.ReferenceCountUtil;
import java.io.IOException;
import java.util.function.Consumer;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/** The authentication of one connection to a gateway that requires TLS. */
final class TlsSession implements AutoCloseable {
  private final Wire wire;
  private final Credentials credentials;
  private final HandshakeLimit.Ticket ticket;
  private final Consumer<String> refusals;
  private @Nullable SSLEngine engine;
  private AuthenticatedPeers.@Nullable Watch watch;

  TlsSession(Wire wire, Credentials credentials, HandshakeLimit limit, Consumer<String> refusals) {
    this.wire = wire;
    this.credentials = credentials;
    this.refusals = refusals;
    ticket = limit.begin(wire::close);
  }

  boolean isAuthenticated() {
    return watch != null;
  }

  /**
   * Performs the handshake, and returns the exports that the client may use.
   *
   * @throws AshlarException if TLS is established but the certificate is unacceptable
   */
  Exports start(Exports all) throws IOException {
    SSLEngine created = credentials.serverContext().newEngine(PooledByteBufAllocator.DEFAULT);
    engine = created;
    try {
      wire.startTls(created);
      PeerIdentity client = credentials.peers().authenticate(created.getSession());
      // Expiry does not end the connection: a running VM would lose its disk.
      watch = credentials.peers().watchRevocation(client, this::disconnect);
      ticket.close();
      return new PermittedExports(all, client, refusals);
    } catch (SSLException e) {
      refusals.accept(TlsFailure.describe(e));
      throw e;
    } catch (AshlarException e) {
      refusals.accept(e.getMessage());
      throw e;
    }
  }

  private void disconnect(String reason) {
    refusals.accept(reason);
    wire.close();
  }

  @Override
  public void close() {
    wire.endTls();
    ticket.close();
    if (watch != null) {
      watch.close();
    }
    ReferenceCountUtil.release(engine);
  }
}
