package dev.ashlar.client.internal.write;

import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.message.Attr;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;

/**
 * A small file to be put, all bytes of it in memory.
 *
 * @param content the bytes from its position to its limit; nobody changes them any more
 * @param outcome the file once it is durable and has its name, or why it has not
 */
record SmallFile(
    long parent,
    String name,
    StageOptions options,
    ByteBuffer content,
    CompletableFuture<Attr> outcome,
    AtomicReference<State> state) {
  /** Who decides: its caller may give it up until it is being committed. */
  enum State {
    WAITING,
    COMMITTING,
    WITHDRAWN
  }

  SmallFile(long parent, String name, StageOptions options, ByteBuffer content) {
    this(
        parent,
        name,
        options,
        content,
        new CompletableFuture<>(),
        new AtomicReference<>(State.WAITING));
  }

  /** Before it is committed: returns false if it must not be, as its caller gave it up. */
  boolean beginCommit() {
    return state.compareAndSet(State.WAITING, State.COMMITTING) || state.get() == State.COMMITTING;
  }

  /** Gives it up for good. Returns false if it may be committed already: the outcome will tell. */
  boolean withdraw() {
    return state.compareAndSet(State.WAITING, State.WITHDRAWN);
  }

  int bytes() {
    return content.remaining();
  }

  /** For messages. */
  String title() {
    return StagedWriter.name(parent, name);
  }
}
