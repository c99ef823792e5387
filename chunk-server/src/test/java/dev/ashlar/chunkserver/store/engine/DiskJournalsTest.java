package dev.ashlar.chunkserver.store.engine;

import static dev.ashlar.chunkserver.store.engine.CrashJournalCheck.JOURNAL;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.store.index.BlockIndex;
import dev.ashlar.chunkserver.store.log.Extent;
import dev.ashlar.chunkserver.store.log.LogAddress;
import dev.ashlar.chunkserver.store.log.SegmentName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.message.ChunkReply.JournalEnd;
import dev.ashlar.protocol.message.ChunkReply.JournalEnd.LogCondition;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

@ExtendWith(QuietLog.class)
class DiskJournalsTest {
  private static final CrashIo.Kind KIND = new CrashIo.Kind(false, true, 1L << 40, 1 << 20);

  private static CrashDisk.Image blank() {
    return new CrashDisk.Image(new TreeMap<>(), null);
  }

  @Test
  void recordOvertakesTheRestOfARunningBatch() throws IOException {
    CrashLife life = CrashLife.begin(blank(), KIND);
    try {
      List<String> order = new ArrayList<>();
      byte[] bytes = new byte[100];
      life.store
          .write(Bytes.write(CrashScript.key(1, 1), 1, 0, 0, 0, bytes), Bytes.direct(bytes))
          .thenCompose(_ -> CrashJournalCheck.append(life.store, JOURNAL, 1, bytes))
          .thenRun(() -> order.add("journal"));
      life.store
          .write(Bytes.write(CrashScript.key(2, 1), 1, 0, 0, 0, bytes), Bytes.direct(bytes))
          .thenRun(() -> order.add("bulk"));
      life.world.turn();
      assertEquals(List.of("journal", "bulk"), order);
    } finally {
      life.end();
    }
  }

  @Test
  void fullDiskRefusesRecordsButTakesAFence() throws IOException {
    CrashLife life = CrashLife.begin(blank(), new CrashIo.Kind(false, true, 100_000, 1 << 20));
    try {
      CrashJournalCheck.assertRefused(ErrorCode.NO_SPACE, life, 1);
      assertEquals(new JournalEnd(0, false, LogCondition.CLEAN), fence(life));
      CrashJournalCheck.assertRefused(ErrorCode.STALE_EPOCH, life, 1);
    } finally {
      life.end();
    }
  }

  @Test
  void replicaIsIntactOnlyUntilItsDiskRestarts() throws IOException {
    CrashLife life = CrashLife.begin(blank(), KIND);
    try {
      CrashJournalCheck.append(life.store, JOURNAL, 1, new byte[64]);
      life.world.turn();
      assertEquals(new JournalEnd(1, true, LogCondition.CLEAN), fence(life));
      life = life.afterClose();
      assertEquals(new JournalEnd(1, false, LogCondition.CLEAN), fence(life));
    } finally {
      life.end();
    }
  }

  @Test
  void replicaReportsALastRecordThatWasDeletedAsBad() throws IOException {
    CrashScript script = new CrashScript(KIND, 1);
    try {
      script.append(JOURNAL, 1, 64);
      script.append(JOURNAL, 2, 64);
      script.turn();
      script.delete(JournalFormat.block(JOURNAL, 2));
      script.turn();
      CompletableFuture<JournalEnd> end = script.store().journals().fence(JOURNAL);
      script.turn();
      assertEquals(2, end.resultNow().lastRecord());
    } finally {
      script.end();
    }
  }

  /** The ways in which the second and last record of a journal can be lost. */
  enum Fault {
    DATA_HEADER(LogCondition.TAIL_DROPPED),
    DATA(LogCondition.TAIL_DROPPED),
    SEAL(LogCondition.TAIL_DROPPED),
    SEAL_BEFORE_SYNC_MARK(LogCondition.DAMAGED),
    ZEROED(LogCondition.CLEAN),
    CUT_OFF(LogCondition.CLEAN);

    final LogCondition found;

    Fault(LogCondition found) {
      this.found = found;
    }
  }

  private static CrashDisk.Image imageWith(Fault fault) throws IOException {
    CrashScript script = new CrashScript(KIND, 1);
    script.append(JOURNAL, 1, 64);
    script.rest();
    CrashDisk checkpointed = new CrashDisk(blank());
    script.history().forEach(checkpointed::apply);
    int start = (int) LogAddress.position(script.store().state().log.tail());
    CompletableFuture<Integer> acknowledged =
        CrashJournalCheck.append(script.store(), JOURNAL, 2, new byte[64])
            .thenApply(_ -> script.history().size());
    script.rest();
    Extent data = StoreChecks.rows(script.store().state()).getLast().extents().getLast();
    script.end();
    CrashDisk disk = new CrashDisk(blank());
    script.history().stream()
        .limit(fault == Fault.SEAL_BEFORE_SYNC_MARK ? Long.MAX_VALUE : acknowledged.resultNow())
        .forEach(disk::apply);
    CrashDisk.Image image = disk.image((_, _) -> true, checkpointed.indexes().getLast());
    byte[] segment = image.files().get(SegmentName.of(1));
    int payload = (int) LogAddress.position(data.address());
    switch (fault) {
      case DATA_HEADER -> segment[payload - 20] ^= 1;
      case DATA -> segment[payload] ^= 1;
      case SEAL, SEAL_BEFORE_SYNC_MARK -> segment[payload + data.length() + 20] ^= 1;
      case ZEROED -> Arrays.fill(segment, start, segment.length, (byte) 0);
      case CUT_OFF -> image.files().put(SegmentName.of(1), Arrays.copyOf(segment, start));
    }
    return image;
  }

  @ParameterizedTest
  @EnumSource
  void replicaThatMayHaveLostARecordIsNeverIntact(Fault fault) throws IOException {
    // A seal can outlive the header of its data, whose bytes have their own checksums.
    JournalEnd expected = new JournalEnd(fault == Fault.DATA_HEADER ? 2 : 1, false, fault.found);
    CrashLife life = CrashLife.begin(imageWith(fault), KIND);
    try {
      life = life.again();
      assertEquals(expected, fence(life));
      life = life.afterClose();
      assertEquals(expected, fence(life));
    } finally {
      life.end();
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"DATA", "SEAL"})
  void droppedTailOutlivesAKillDuringRecoveryAndTheLossOfTheIndex(Fault fault) throws IOException {
    CrashDisk disk = new CrashDisk(imageWith(fault));
    CrashLife recovered = CrashLife.begin(imageWith(fault), KIND);
    recovered.end();
    List<CrashDisk.Image> images = new ArrayList<>();
    for (CrashOp op : recovered.history) {
      disk.apply(op);
      images.add(disk.cut((_, _) -> true));
    }
    images.add(disk.image((_, _) -> true, null));
    for (CrashDisk.Image image : images) {
      CrashLife life = CrashLife.begin(image, KIND);
      try {
        assertEquals(
            LogCondition.TAIL_DROPPED, fence(life).log(), "image " + images.indexOf(image));
      } finally {
        life.end();
      }
    }
  }

  @Test
  void droppedTailIsRememberedAcrossACompactionButNotForLaterJournals() throws IOException {
    CrashLife life = CrashLife.begin(imageWith(Fault.DATA), KIND);
    try {
      life.put(CrashScript.key(1, 1), 1, 0, 0, new byte[2 << 20], 1 << 18);
      CrashJournalCheck.append(life.store, JOURNAL + 1, 1, new byte[64]);
      life.world.turn();
      life.store.delete(List.of(CrashScript.key(1, 1)));
      for (int i = 0; i < 100 && life.store.state().log.segment(1) != null; i++) {
        life.world.turn();
      }
      assertNull(life.store.state().log.segment(1));
      life = life.afterClose();
      assertEquals(new JournalEnd(1, false, LogCondition.TAIL_DROPPED), fence(life));
      CompletableFuture<JournalEnd> later = life.store.journals().fence(JOURNAL + 1);
      life.world.turn();
      assertEquals(LogCondition.CLEAN, later.resultNow().log());
    } finally {
      life.end();
    }
  }

  @Test
  void indexEntryOfADroppedTailKeepsItsFormat() throws IOException {
    MemoryStore stored = new MemoryStore();
    stored.put(new byte[] {'m', 'e'}, HexFormat.of().parseHex("00000000000aae6019fb048f"));
    stored.commit();
    BlockIndex index = new BlockIndex(stored);
    assertEquals(700_000, index.chunkAtDroppedTail(index.committed()));
  }

  @Test
  void nearlyFullDiskGetsTheSpaceOfDeletedRecordsBack() throws IOException {
    CrashScript script = new CrashScript(new CrashIo.Kind(false, true, 40 << 20, 16 << 20), 1);
    try {
      for (long journal = 1; journal <= 5; journal++) {
        for (int record = 1; record <= 210; record++) {
          script.append(journal, record, 4_000);
        }
        script.turn();
        script.deleteJournal(journal, 210);
      }
      script.rest();
      assertEquals(List.of(), script.refusals);
      long used = script.store().report().usedBytes();
      assertTrue(used < 1 << 20, used + " bytes are used");
    } finally {
      script.end();
    }
  }

  private static JournalEnd fence(CrashLife life) {
    CompletableFuture<JournalEnd> end = life.store.journals().fence(JOURNAL);
    life.world.turn();
    return end.resultNow();
  }
}
