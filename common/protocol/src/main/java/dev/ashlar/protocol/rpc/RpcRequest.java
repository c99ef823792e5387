package dev.ashlar.protocol.rpc;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.security.PeerIdentity;
import io.netty.buffer.ByteBuf;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A request that a server received. Exactly one of the reply and fail methods must be called, once,
 * on any thread; a second call throws IllegalStateException. If the connection has closed by then,
 * the reply is dropped and its payload is still released.
 */
public interface RpcRequest {
  Message message();

  /**
   * Direct memory, empty if there was none. Owned by the handler, which must release it even if it
   * fails the request.
   */
  ByteBuf payload();

  /** The peer's address, for messages. */
  String peer();

  /** The authenticated sender. Null only if this server runs without credentials. */
  default @Nullable PeerIdentity identity() {
    return null;
  }

  void reply(Message message);

  /**
   * @param payload ownership passes to this object, even on failure
   */
  void reply(Message message, ByteBuf payload);

  /**
   * Replies with bytes of files.
   *
   * @param onSent run once, when the files are no longer needed: they were sent, or never will be.
   *     Runs on an event loop or the calling thread; must not block
   */
  default void reply(Message message, List<FileSlice> payload, Runnable onSent) {
    reply(message, payload, (@Nullable Throwable _) -> onSent.run());
  }

  /**
   * Replies with bytes of files and reports the outcome. An unreadable file closes the connection,
   * and only this callback learns why.
   *
   * @param onSent run once, when the files are no longer needed, with the cause of a failed send or
   *     null. Runs on an event loop or the calling thread; must not block
   */
  void reply(Message message, List<FileSlice> payload, Consumer<@Nullable Throwable> onSent);

  /**
   * @param detail a one-sentence message (NOT_LEADER: the leader's address, or empty)
   */
  void fail(ErrorCode code, String detail);

  default void fail(AshlarException error) {
    reply(ErrorReply.of(error));
  }
}
