package dev.ashlar.chunkserver.store.engine;

import static org.junit.jupiter.api.Assertions.assertFalse;

import dev.ashlar.chunkserver.store.BlockWrite;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.JournalFormat;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Sends requests to a store on a recorded disk, and records them in the model. The requests between
 * two {@link #turn}s form one batch with one sync.
 */
final class CrashScript {
  static final int SLICE = BlockLayout.SLICE_BYTES;

  final CrashModel model = new CrashModel();
  final Random random;
  final List<Throwable> refusals = new ArrayList<>();

  /** The maximum size of one write of a put. */
  int pieceBytes = 2 * SLICE;

  private final CrashIo.Kind kind;
  private CrashLife life;

  CrashScript(CrashIo.Kind kind, long seed) throws IOException {
    random = new Random(seed);
    this.kind = kind;
    life = CrashLife.begin(new CrashDisk.Image(new TreeMap<>(), null), kind);
  }

  CrashIo.Kind kind() {
    return kind;
  }

  List<CrashOp> history() {
    return life.history;
  }

  DiskStore store() {
    return life.store;
  }

  private int now() {
    return life.history.size();
  }

  void turn() {
    life.world.turn();
  }

  /** Idles until the store has finished its background work and written its sync mark. */
  void rest() {
    for (int i = 0; i < 4; i++) {
      turn();
    }
  }

  /** Idles until the index is checkpointed. */
  void awaitCheckpoint() {
    turn();
    for (int i = 0; i < 100 && store().state().checkpointer.waiting(); i++) {
      turn();
    }
    assertFalse(store().state().index.hasBufferedChanges(), "An idle disk writes no checkpoint");
  }

  static BlockKey key(long chunk, long version) {
    return new BlockKey(chunk, version, 3);
  }

  /** Writes a new block. */
  CompletableFuture<?> put(long chunk, long version, long epoch, int length) {
    return put(chunk, version, epoch, 0, 0, length);
  }

  /** Writes a version that shares the first bytes of an earlier one. */
  CompletableFuture<?> put(long chunk, long version, long epoch, long base, int keep, int length) {
    byte[] whole = new byte[length];
    random.nextBytes(whole);
    CrashModel.@Nullable Content from = model.latest(key(chunk, base));
    if (keep > 0 && from != null) {
      System.arraycopy(from.bytes(), 0, whole, 0, keep);
    }
    BlockKey key = key(chunk, version);
    return promise(
        key,
        CrashModel.Content.of(whole, epoch),
        life.put(key, epoch, base, keep, whole, pieceBytes));
  }

  /** Writes as the rebuilder does: epoch 0, one range at a time, sealed with the last one. */
  void rebuild(long chunk, long version, int length) {
    byte[] whole = new byte[length];
    random.nextBytes(whole);
    BlockKey key = key(chunk, version);
    for (int at = 0; at < length; at += SLICE) {
      byte[] part = Arrays.copyOfRange(whole, at, Math.min(length, at + SLICE));
      BlockWrite w = Bytes.write(key, 0, 0, 0, at, part);
      if (at + SLICE < length) {
        var _ = store().write(w, Bytes.direct(part));
      } else {
        promise(key, CrashModel.Content.of(whole, 0), store().writeAndSeal(w, Bytes.direct(part)));
      }
      turn();
    }
  }

  /** Replaces an existing block with other bytes. */
  void replace(long chunk, long version, int length) {
    byte[] whole = new byte[length];
    random.nextBytes(whole);
    BlockKey key = key(chunk, version);
    List<ByteBuffer> parts = new ArrayList<>();
    for (int at = 0; at < length; at += 2 * SLICE) {
      parts.add(Bytes.direct(Arrays.copyOfRange(whole, at, Math.min(length, at + 2 * SLICE))));
    }
    promise(
        key,
        CrashModel.Content.of(whole, 0),
        store().replace(Bytes.write(key, 0, 0, 0, 0, whole), parts.toArray(ByteBuffer[]::new)));
  }

  /** Writes a block without sealing it. */
  void stage(long chunk, long version, long epoch, int length) {
    byte[] part = new byte[length];
    random.nextBytes(part);
    var _ =
        store().write(Bytes.write(key(chunk, version), epoch, 0, 0, 0, part), Bytes.direct(part));
  }

  void append(long journal, int record, int length) {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    promise(
        JournalFormat.block(journal, record),
        CrashModel.Content.of(bytes, CrashJournalCheck.EPOCH),
        CrashJournalCheck.append(store(), journal, record, bytes));
  }

  void fence(long journal) {
    promise(
        JournalFormat.block(journal, 0),
        CrashModel.Content.of(new byte[1], JournalFormat.FENCE_EPOCH),
        store().journals().fence(journal));
  }

  void deleteJournal(long journal, int records) {
    CompletableFuture<?> answer = store().journals().delete(journal);
    for (int record = 1; record <= records; record++) {
      promise(JournalFormat.block(journal, record), null, answer);
    }
  }

  void delete(BlockKey... keys) {
    CompletableFuture<?> answer = store().delete(List.of(keys));
    for (BlockKey key : keys) {
      promise(key, null, answer);
    }
  }

  private CompletableFuture<?> promise(
      BlockKey key, CrashModel.@Nullable Content content, CompletableFuture<?> answer) {
    int state = model.asked(now(), key, content);
    CrashLife mine = life;
    return answer.whenComplete((_, e) -> {
      if (e == null) {
        model.promised(mine.history.size(), key, state);
      } else {
        refusals.add(e);
      }
    });
  }

  void kill() throws IOException {
    life = life.again();
  }

  void close() throws IOException {
    life = life.afterClose();
  }

  void end() {
    life.end();
  }
}
