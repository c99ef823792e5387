package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.chunkserver.store.BlockWrite;
import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.protocol.BlockKey;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** One run of a whole store on a recorded disk, from its start to a kill or a close. */
final class CrashLife {

  static final DiskOptions OPTIONS = DiskOptions.DEFAULTS.withReserve(0).withPunch(4096);

  final TurnWorld world = new TurnWorld();
  final List<CrashOp> history;
  final CrashHome home;
  final DiskStore store;

  private CrashLife(CrashHome home, List<CrashOp> history) throws IOException {
    this.home = home;
    this.history = history;
    store = DiskStore.open(home, OPTIONS.withSegment(home.io().segmentBytes()), world);
  }

  static CrashLife begin(CrashDisk.Image image, CrashIo.Kind kind) throws IOException {
    List<CrashOp> history = new ArrayList<>();
    return new CrashLife(
        new CrashHome(new CrashIo(image.files(), kind, history), image.index()), history);
  }

  /** Kills the store, and starts it again. */
  CrashLife again() throws IOException {
    CrashHome next = home.nextLife();
    world.kill();
    return new CrashLife(next, history);
  }

  /** Kills the store. */
  void end() {
    var _ = home.nextLife();
    world.kill();
  }

  /** Closes the store cleanly, and starts it again. */
  CrashLife afterClose() throws IOException {
    store.close();
    return new CrashLife(home.nextLife(), history);
  }

  /** Submits the writes of a block from {@code keep} on, and its seal, without waiting. */
  CompletableFuture<?> put(
      BlockKey key, long epoch, long base, int keep, byte[] whole, int partBytes) {
    if (keep == whole.length) {
      return store.seal(key, Bytes.GROUP, epoch, base, keep, keep);
    }
    CompletableFuture<?> last = CompletableFuture.completedFuture(null);
    for (int at = keep; at < whole.length; at += partBytes) {
      byte[] part = Arrays.copyOfRange(whole, at, Math.min(whole.length, at + partBytes));
      BlockWrite w = Bytes.write(key, epoch, base, keep, at, part);
      last =
          at + part.length < whole.length
              ? store.write(w, Bytes.direct(part))
              : store.writeAndSeal(w, Bytes.direct(part));
    }
    return last;
  }

  /** Returns the failure of a future that must be complete, or null if it succeeded. */
  static @Nullable Throwable failure(CompletableFuture<?> answer) {
    if (!answer.isDone()) {
      throw new AssertionError("It was not answered");
    }
    AtomicReference<@Nullable Throwable> found = new AtomicReference<>();
    var _ = answer.whenComplete((_, e) -> found.set(e));
    return found.get();
  }
}
