package dev.ashlar.client.internal.batch;

import dev.ashlar.client.internal.session.Names;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommitFiles.Name;
import dev.ashlar.protocol.message.ErrorReply;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** The whole content of a small file, in memory, and the outcome of its commit. Thread-safe. */
public final class SmallFile {
  /** The caller may withdraw the file until its commit begins. */
  private enum State {
    WAITING,
    COMMITTING,
    COMMITTED,
    WITHDRAWN
  }

  private final CommitFiles.Target target;
  private final @Nullable Name name;
  private final String policy;
  private final ByteBuffer content;
  private final long modifiedNs;
  private final CompletableFuture<Optional<Attr>> outcome = new CompletableFuture<>();
  private final AtomicReference<State> state = new AtomicReference<>(State.WAITING);

  private SmallFile(
      CommitFiles.Target target,
      @Nullable Name name,
      String policy,
      ByteBuffer content,
      long modifiedNs) {
    this.target = target;
    this.name = name;
    this.policy = policy;
    this.content = content;
    this.modifiedNs = modifiedNs;
  }

  /** A file that the commit creates. The remaining bytes of {@code content} must not change. */
  public static SmallFile created(
      CommitFiles.Created file, Name name, ByteBuffer content, long modifiedNs) {
    return new SmallFile(file, name, file.policy(), content, modifiedNs);
  }

  /** The next version of a leased file, or an operation of a delegation. */
  public static SmallFile existing(
      CommitFiles.Target file, String policy, ByteBuffer content, long modifiedNs) {
    return new SmallFile(file, null, policy, content, modifiedNs);
  }

  /** The longest prefix of the files that has at most so many bytes. */
  public static List<SmallFile> prefix(List<SmallFile> files, long maxBytes) {
    int count = 0;
    for (long bytes = 0;
        count < files.size() && bytes + files.get(count).bytes() <= maxBytes;
        count++) {
      bytes += files.get(count).bytes();
    }
    return files.subList(0, count);
  }

  /**
   * Completes with the attributes once the file is durable. Completes with nothing if the file
   * cannot be part of a pack, so that the caller must write it by itself.
   */
  public CompletableFuture<Optional<Attr>> outcome() {
    return outcome;
  }

  /** The policy as text; empty for that of the directory. */
  public String policy() {
    return policy;
  }

  /** Null for a leased file. */
  public @Nullable Name name() {
    return name;
  }

  public boolean isNew() {
    return name != null;
  }

  public int bytes() {
    return content.remaining();
  }

  public ByteBuffer content() {
    return content.duplicate();
  }

  /** This file in a commit, with its bytes at an offset of the chunk in a slot. */
  public CommitFiles.File at(int slot, long offset) {
    return CommitFiles.File.packed(target, slot, offset, bytes(), modifiedNs, name);
  }

  /** Returns false if the file was withdrawn and must not be committed. */
  public boolean beginCommit() {
    return state.compareAndSet(State.WAITING, State.COMMITTING) || state.get() == State.COMMITTING;
  }

  /** Returns false if the commit has begun, in which case the outcome decides. */
  boolean withdraw() {
    return state.compareAndSet(State.WAITING, State.WITHDRAWN);
  }

  /**
   * Whether the masters have applied it. Delegated operations return no attributes to show that.
   */
  public boolean isCommitted() {
    return state.get() == State.COMMITTED;
  }

  /** Leaves the file to its caller, unless it has an outcome. */
  public void decline() {
    outcome.complete(Optional.empty());
  }

  /** Adopts the masters' decision. A new file with another policy than its pack is declined. */
  public void settle(@Nullable Attr attr, @Nullable ErrorReply refusal) {
    if (refusal == null) {
      state.set(State.COMMITTED);
    }
    if (refusal == null || (isNew() && refusal.code() == ErrorCode.CONFLICT)) {
      outcome.complete(Optional.ofNullable(attr));
    } else {
      outcome.completeExceptionally(refusal.exception());
    }
  }

  /** Fails the file with an error of its pack, unless it has an outcome. */
  void fail(AshlarException e) {
    outcome.completeExceptionally(
        name == null
            ? e
            : new AshlarException(e.code(), Names.describe(name) + ": " + e.getMessage(), e));
  }
}
