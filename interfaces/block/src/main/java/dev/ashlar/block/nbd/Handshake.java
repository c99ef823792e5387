package dev.ashlar.block.nbd;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.hosting.Client;
import java.io.IOException;
import java.net.ProtocolException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The fixed newstyle negotiation of one connection. It owns the export that it opens. */
final class Handshake implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Handshake.class);
  private static final int MAX_OPTION_BYTES = 64 << 10;
  private static final int SERVER_FLAGS = Nbd.FLAG_FIXED_NEWSTYLE | Nbd.FLAG_NO_ZEROES;
  private static final int EXPORT_NAME_PADDING = 124;

  /** The outcome of a successful negotiation. */
  record Session(
      String name,
      Exports.Use use,
      boolean structuredReplies,
      List<MetaContexts.Context> contexts) {
    BlockDevice device() {
      return use.device();
    }
  }

  private final Wire wire;
  private final Client client;
  private final @Nullable TlsSession tls;
  private Exports exports;

  /** Why the certificate was rejected after a successful TLS handshake. */
  private @Nullable String rejection;

  private int option;
  private boolean structuredReplies;
  private final MetaContexts contexts = new MetaContexts();
  private @Nullable Session session;
  private Exports.Release release = _ -> {};

  Handshake(Wire wire, Client client, Exports exports, @Nullable TlsSession tls) {
    this.client = client;
    this.tls = tls;
    this.wire = wire;
    this.exports = exports;
  }

  /** Returns nothing if the client leaves without choosing an export. */
  Optional<Session> negotiate() throws IOException {
    wire.send(
        ByteBuffer.allocate(18)
            .putLong(Nbd.INIT_MAGIC)
            .putLong(Nbd.OPTION_MAGIC)
            .putShort((short) SERVER_FLAGS)
            .flip());
    int clientFlags = wire.receive(4).getInt();
    if ((clientFlags & ~SERVER_FLAGS) != 0) {
      throw new ProtocolException("unknown client flags");
    }
    while (session == null && option != Nbd.OPT_ABORT) {
      ByteBuffer header = wire.receive(16);
      if (header.getLong() != Nbd.OPTION_MAGIC) {
        throw new ProtocolException("wrong option magic");
      }
      option = header.getInt();
      long length = Integer.toUnsignedLong(header.getInt());
      if (tls != null && !tls.isAuthenticated()) {
        answerUnauthenticated(tls, length);
      } else if (option == Nbd.OPT_EXPORT_NAME) {
        exportName(length, (clientFlags & Nbd.FLAG_NO_ZEROES) == 0);
      } else if (length > MAX_OPTION_BYTES) {
        wire.skip(length);
        refuse(Nbd.REP_ERR_TOO_BIG, "An option may have at most " + MAX_OPTION_BYTES + " bytes");
      } else {
        answer(wire.receive((int) length));
      }
    }
    return Optional.ofNullable(session);
  }

  /** The specification's FORCEDTLS mode. The data of options is discarded unread. */
  private void answerUnauthenticated(TlsSession security, long length) throws IOException {
    if (option == Nbd.OPT_EXPORT_NAME || length > MAX_OPTION_BYTES) {
      throw new ProtocolException("it must authenticate with STARTTLS first");
    }
    wire.skip(length);
    if (option == Nbd.OPT_ABORT) {
      acknowledge();
    } else if (rejection != null) {
      refuse(Nbd.REP_ERR_POLICY, rejection);
    } else if (option != Nbd.OPT_STARTTLS) {
      refuse(Nbd.REP_ERR_TLS_REQD, "This gateway requires TLS with a client certificate");
    } else if (length != 0) {
      refuse(Nbd.REP_ERR_INVALID, "STARTTLS takes no data");
    } else {
      acknowledge();
      try {
        exports = security.start(exports);
      } catch (AshlarException e) {
        rejection = e.getMessage();
      }
    }
  }

  private void answer(ByteBuffer data) throws IOException {
    try {
      switch (option) {
        case Nbd.OPT_ABORT -> acknowledge();
        case Nbd.OPT_STARTTLS -> {
          if (tls == null) {
            refuse(Nbd.REP_ERR_UNSUP, "This gateway runs without TLS");
          } else {
            refuse(Nbd.REP_ERR_INVALID, "TLS is already active");
          }
        }
        case Nbd.OPT_LIST -> list(data);
        case Nbd.OPT_INFO, Nbd.OPT_GO -> infoOrGo(data);
        case Nbd.OPT_LIST_META_CONTEXT, Nbd.OPT_SET_META_CONTEXT -> metaContext(data);
        case Nbd.OPT_STRUCTURED_REPLY -> {
          requireRemaining(data, 0);
          structuredReplies = true;
          acknowledge();
        }
        default -> refuse(Nbd.REP_ERR_UNSUP, "Option " + option + " is not supported");
      }
    } catch (BufferUnderflowException e) {
      refuse(Nbd.REP_ERR_INVALID, "Option " + option + " has the wrong length");
    } catch (AshlarException e) {
      String reason = String.valueOf(e.getMessage());
      // Clients print "no export named" for UNKNOWN, and NBD has no reply for a temporary failure.
      switch (e.code()) {
        case NOT_FOUND, INVALID -> refuse(Nbd.REP_ERR_UNKNOWN, reason);
        case LEASE_LOST, TOO_LARGE, PERMISSION -> refuse(Nbd.REP_ERR_POLICY, reason);
        default -> {
          LOG.warn("Cannot serve an export: {}", reason); // not every client shows it
          refuse(Nbd.REP_ERR_POLICY, reason);
        }
      }
    }
  }

  /** This option has no error reply: a failure closes the connection. */
  private void exportName(long length, boolean padded) throws IOException {
    if (length > MAX_OPTION_BYTES) {
      throw new ProtocolException("export name too long");
    }
    Exports.Description export =
        open(StandardCharsets.UTF_8.decode(wire.receive((int) length)).toString());
    wire.send(
        ByteBuffer.allocate(10 + (padded ? EXPORT_NAME_PADDING : 0))
            .putLong(export.size())
            .putShort(flags(export))
            .clear());
  }

  private void list(ByteBuffer data) throws IOException {
    requireRemaining(data, 0);
    for (String name : exports.names()) {
      byte[] bytes = name.getBytes(StandardCharsets.UTF_8);
      reply(Nbd.REP_SERVER, ByteBuffer.allocate(4 + bytes.length).putInt(bytes.length).put(bytes));
    }
    acknowledge();
  }

  private void infoOrGo(ByteBuffer data) throws IOException {
    String name = string(data);
    requireRemaining(data, 2 * data.getChar());
    Exports.Description export = option == Nbd.OPT_GO ? open(name) : exports.describe(name);
    reply(
        Nbd.REP_INFO,
        ByteBuffer.allocate(12)
            .putShort(Nbd.INFO_EXPORT)
            .putLong(export.size())
            .putShort(flags(export)));
    reply(
        Nbd.REP_INFO,
        ByteBuffer.allocate(14)
            .putShort(Nbd.INFO_BLOCK_SIZE)
            .putInt(1)
            .putInt(BLOCK_BYTES)
            .putInt(Nbd.MAX_PAYLOAD_BYTES));
    acknowledge();
  }

  private void metaContext(ByteBuffer data) throws IOException {
    boolean listing = option == Nbd.OPT_LIST_META_CONTEXT;
    if (!listing) {
      contexts.clear();
      if (!structuredReplies) {
        refuse(Nbd.REP_ERR_INVALID, "Negotiate structured replies first");
        return;
      }
    }
    String name = string(data);
    List<String> queries = new ArrayList<>();
    for (long left = Integer.toUnsignedLong(data.getInt()); left > 0; left--) {
      queries.add(string(data));
    }
    requireRemaining(data, 0);
    int id = Nbd.ALLOCATION_CONTEXT_ID;
    for (String matched :
        listing
            ? MetaContexts.list(exports, name, queries)
            : contexts.select(exports, name, queries)) {
      byte[] context = matched.getBytes(StandardCharsets.UTF_8);
      reply(
          Nbd.REP_META_CONTEXT,
          ByteBuffer.allocate(4 + context.length).putInt(listing ? 0 : id++).put(context));
    }
    acknowledge();
  }

  private Exports.Description open(String name) throws AshlarException {
    Exports.Use use = exports.open(name, false, client);
    try {
      session =
          new Session(name, use, structuredReplies, contexts.open(exports, name, use.device()));
    } catch (AshlarException | RuntimeException e) {
      contexts.close();
      use.release().run(false);
      throw e;
    }
    release = use.release();
    return new Exports.Description(use.device().size(), use.device().isReadOnly());
  }

  private short flags(Exports.Description export) {
    int commonFlags = Nbd.FLAG_HAS_FLAGS | Nbd.FLAG_SEND_FLUSH | Nbd.FLAG_CAN_MULTI_CONN;
    int writeFlags =
        Nbd.FLAG_SEND_FUA
            | Nbd.FLAG_SEND_TRIM
            | Nbd.FLAG_SEND_WRITE_ZEROES
            | Nbd.FLAG_SEND_FAST_ZERO;
    return (short)
        (commonFlags
            | (structuredReplies ? Nbd.FLAG_SEND_DF : 0)
            | (export.readOnly() ? Nbd.FLAG_READ_ONLY : writeFlags));
  }

  private static String string(ByteBuffer data) {
    int length = data.getInt();
    if (length < 0 || length > data.remaining()) {
      throw new BufferUnderflowException();
    }
    byte[] bytes = new byte[length];
    data.get(bytes);
    return new String(bytes, StandardCharsets.UTF_8);
  }

  private static void requireRemaining(ByteBuffer data, int bytes) {
    if (data.remaining() != bytes) {
      throw new BufferUnderflowException();
    }
  }

  private void acknowledge() throws IOException {
    reply(Nbd.REP_ACK, ByteBuffer.allocate(0));
  }

  private void refuse(int error, String message) throws IOException {
    reply(error, ByteBuffer.wrap(Nbd.message(message)));
  }

  /** Sends the whole capacity of {@code data}. */
  private void reply(int type, ByteBuffer data) throws IOException {
    wire.send(
        ByteBuffer.allocate(20)
            .putLong(Nbd.OPTION_REPLY_MAGIC)
            .putInt(option)
            .putInt(type)
            .putInt(data.capacity())
            .flip(),
        data.clear());
  }

  @Override
  public void close() {
    contexts.close();
    release.run(wire.wasClosedByClient());
  }
}
