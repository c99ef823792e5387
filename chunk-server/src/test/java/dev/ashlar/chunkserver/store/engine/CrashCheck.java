package dev.ashlar.chunkserver.store.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.store.engine.CrashModel.Allowed;
import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Recovers a store from a crash image, and compares its content with the model. */
final class CrashCheck {
  /** What happens to the recovered store next. */
  enum Then {
    /** Nothing. */
    END,
    /** The process is killed at once. The next start must find the same blocks. */
    KILL,
    /** A power cut drops all unsynced changes. The next start must find the same blocks. */
    CUT,
    /** The index is lost. The next start must find the same blocks. */
    REBUILD,
    /** More work, then a power cut. The next start must find all blocks, also without the index. */
    WORK
  }

  private static final long NEW_CHUNK = 5_000_000;

  private final CrashIo.Kind kind;
  private final Map<BlockKey, Allowed> allowed;

  CrashCheck(CrashIo.Kind kind, Map<BlockKey, Allowed> allowed) {
    // Recorded disks have no reserve for deletions, so recovery gets unlimited capacity.
    this.kind =
        new CrashIo.Kind(
            kind.direct(),
            kind.punching(),
            Long.MAX_VALUE >> 1,
            kind.segmentBytes(),
            kind.spares());
    this.allowed = allowed;
  }

  /** Returns the disk operations of the recovery. */
  List<CrashOp> run(CrashDisk.Image image, Then then) throws IOException {
    CrashLife life = CrashLife.begin(image, kind);
    try {
      Map<BlockKey, Integer> found = check(life);
      List<CrashOp> changes = List.copyOf(life.history);
      switch (then) {
        case END -> {}
        case KILL -> same(found, image(image, life, true));
        case CUT -> same(found, image(image, life, false));
        case REBUILD -> {
          CrashDisk.Image kept = image(image, life, true);
          same(found, new CrashDisk.Image(kept.files(), null));
        }
        case WORK -> work(life, image, found);
      }
      return changes;
    } finally {
      life.end();
    }
  }

  private static CrashDisk.Image image(CrashDisk.Image start, CrashLife life, boolean kept) {
    CrashDisk disk = new CrashDisk(start);
    life.history.forEach(disk::apply);
    return disk.cut((_, _) -> kept);
  }

  private void same(Map<BlockKey, Integer> found, CrashDisk.Image next) throws IOException {
    CrashLife life = CrashLife.begin(next, kind);
    try {
      assertEquals(found, check(life), "A second start finds other blocks than the first");
    } finally {
      life.end();
    }
  }

  /** Checks the store against the model, and returns the root checksum of each block. */
  private Map<BlockKey, Integer> check(CrashLife life) throws IOException {
    DiskStore store = life.store;
    Map<BlockKey, Integer> found = new HashMap<>();
    for (BlockRow row : StoreChecks.rows(store.state())) {
      found.put(row.key(), row.root());
      Allowed a = allowed.get(row.key());
      assertNotNull(a, () -> row.key() + " is there, but nobody wrote it");
      assertTrue(a.allows(row.root()), () -> row.key() + " is there as it may not be: " + row);
    }
    allowed.forEach((key, a) ->
        assertTrue(
            found.containsKey(key) || a.allows(null), () -> key + " was promised and is lost"));
    assertEquals(List.of(), store.verify(List.copyOf(found.keySet())), "Blocks have wrong bytes");
    assertEquals(List.of(), store.takeBad(), "Blocks are reported as bad");
    StoreChecks.counters(store.state());
    assertEquals(DiskState.UP, store.report().state(), () -> store.report().error());
    assertEquals(life.home.io().allocated(), store.report().usedBytes(), "Bytes in use");
    assertEquals(found.size(), store.report().blocks());
    StoreChecks.noDamage(store.state());
    return found;
  }

  private void work(CrashLife life, CrashDisk.Image start, Map<BlockKey, Integer> found)
      throws IOException {
    byte[] whole = Bytes.random(found.size(), CrashScript.SLICE + 9);
    BlockKey fresh = CrashScript.key(NEW_CHUNK, 1);
    BlockKey victim = found.keySet().stream().min(BlockKey::compareTo).orElse(fresh);
    CompletableFuture<?> put = life.put(fresh, 99, 0, 0, whole, CrashScript.SLICE);
    CompletableFuture<?> late = staleEpochWrite(life, found);
    CompletableFuture<?> deletion = life.store.delete(List.of(victim));
    life.world.turn();
    for (int i = 0; i < 3; i++) {
      life.world.turn();
    }
    assertNull(CrashLife.failure(put), "New work is refused");
    assertNull(CrashLife.failure(deletion), "A deletion is refused");
    if (late != null) {
      AshlarException e = assertInstanceOf(AshlarException.class, CrashLife.failure(late));
      assertEquals(ErrorCode.STALE_EPOCH, e.code(), "A writer of an older epoch");
    }
    allowed.put(fresh, new Allowed(List.of(CrashModel.Content.of(whole, 99))));
    allowed.put(victim, ABSENT);
    found.put(fresh, CrashModel.Content.of(whole, 99).root());
    found.remove(victim);
    CrashDisk.Image cut = image(start, life, false);
    same(found, cut);
    same(found, new CrashDisk.Image(cut.files(), null));
  }

  private static final Allowed ABSENT = absent();

  private static Allowed absent() {
    List<CrashModel.@Nullable Content> states = new ArrayList<>();
    states.add(null);
    return new Allowed(states);
  }

  /** Starts a write with an epoch older than a stored block's. Null if no block qualifies. */
  private @Nullable CompletableFuture<?> staleEpochWrite(
      CrashLife life, Map<BlockKey, Integer> found) {
    for (Map.Entry<BlockKey, Allowed> e : allowed.entrySet()) {
      CrashModel.Content c = e.getValue().required();
      if (c != null && c.epoch() > 1 && found.containsKey(e.getKey())) {
        return life.put(
            CrashScript.key(e.getKey().chunk(), 4_000_000), c.epoch() - 1, 0, 0, new byte[8], 8);
      }
    }
    return null;
  }
}
