package dev.ashlar.master.journal;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.journal.JournalFixture.Replica;
import dev.ashlar.master.placement.Health;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.ChunkReply.JournalEnd.LogCondition;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.JournalRequest;
import dev.ashlar.protocol.message.ReplicaRequest;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Folds of a journal on three SSDs, whose writer has died. */
class JournalFolderTest {
  private JournalFixture j = new JournalFixture(FeatureLevel.LATEST);

  JournalFolderTest() throws AshlarException {}

  private void assertFolded() {
    assertFalse(j.isOpen());
    assertArrayEquals(j.acknowledged(), j.content());
    assertEquals(0, j.stagedChunks());
  }

  private void assertFoldFails(ErrorCode code) {
    assertEquals(code, assertThrows(AshlarException.class, () -> j.fold(false)).code());
    assertTrue(j.isOpen());
    assertEquals(0, j.content().length);
  }

  /** Gives the replicas these states. The last record is the third. */
  private void become(String states) {
    List<String> names = List.of(states.split(" +"));
    for (int i = 0; i < names.size(); i++) {
      Replica replica = j.replicas.get(i);
      switch (names.get(i)) {
        case "running" -> {}
        case "restarted" -> replica.restart(LogCondition.CLEAN, 3);
        case "lostCache" -> replica.restart(LogCondition.CLEAN, 2);
        case "emptied" -> replica.restart(LogCondition.CLEAN, 0);
        case "droppedTail" -> replica.restart(LogCondition.TAIL_DROPPED, 2);
        case "tornAfterLast" -> replica.restart(LogCondition.TAIL_DROPPED, 3);
        case "oldServer" -> replica.restartAsOldServer(2);
        case "damaged" -> replica.restart(LogCondition.DAMAGED, 2);
        case "unreadable" -> replica.records.getLast()[0] ^= 1;
        default -> replica.health = Health.valueOf(names.get(i));
      }
    }
  }

  private void writeThreeRecords() throws AshlarException {
    j.fsync(0, 5_000);
    j.fsync(4_000, 300);
    j.fsync(9_000, 100);
    j.killWriter();
  }

  @ParameterizedTest
  @CsvSource({
    "running       SUSPECT     DOWN",
    "LOST          LOST        running",
    "restarted     restarted   SUSPECT",
    "lostCache     restarted   DOWN",
    "droppedTail   running     SUSPECT",
    "unreadable    running     SUSPECT",
    "damaged       droppedTail tornAfterLast",
    "restarted     LOST        LOST",
    "droppedTail   restarted   LOST",
  })
  void foldKeepsAllAcknowledgedWrites(String states) throws Exception {
    writeThreeRecords();
    become(states);
    assertEquals(new JournalEnds.Prefix(3, ""), j.fold(false));
    assertFolded();
  }

  @ParameterizedTest
  @CsvSource({
    "droppedTail SUSPECT     SUSPECT",
    "droppedTail DOWN        DOWN",
    "droppedTail LOST        DOWN",
    "droppedTail LOST        LOST",
    "droppedTail damaged     LOST",
    "droppedTail droppedTail SUSPECT",
    "droppedTail lostCache   SUSPECT",
    "lostCache   SUSPECT     SUSPECT",
    "emptied     DOWN        DOWN",
    "damaged     SUSPECT     SUSPECT",
    "oldServer   DOWN        DOWN",
    "unreadable  SUSPECT     SUSPECT",
    "unreadable  lostCache   SUSPECT",
  })
  void foldWaitsForTheReplicaThatMayHaveMore(String states) throws Exception {
    writeThreeRecords();
    become(states);
    assertFoldFails(ErrorCode.DATA_AWAY);
    j.replicas.getLast().health = Health.UP;
    j.replicas.getLast().restart(LogCondition.CLEAN, 3);
    if (j.replicas.get(1).health.isSilent()) {
      j.replicas.get(1).health = Health.LOST;
    }
    j.fold(false);
    assertFolded();
  }

  @Test
  void foldWaitsIfTheLongestReplicaFailsAfterItsFence() throws Exception {
    writeThreeRecords();
    become("lostCache droppedTail restarted");
    j.dropped = m -> m instanceof ChunkRequest.ReadBlock read && read.block().index() == 3;
    assertFoldFails(ErrorCode.DATA_AWAY);
  }

  @ParameterizedTest
  @CsvSource({"damaged LOST LOST", "droppedTail DOWN DOWN"})
  void salvageKeepsThePrefixAndReportsTheLoss(String states) throws Exception {
    j.fsync(0, 5_000);
    j.fsync(4_000, 300);
    byte[] prefix = j.acknowledged();
    j.fsync(9_000, 100);
    j.killWriter();
    become(states);
    assertFoldFails(ErrorCode.DATA_AWAY);
    assertFalse(j.fold(true).loss().isEmpty());
    assertArrayEquals(prefix, j.content());
  }

  @Test
  void salvageKeepsAllWritesIfOnlyAnUnacknowledgedOneWasTorn() throws Exception {
    writeThreeRecords();
    become("tornAfterLast LOST LOST");
    assertFoldFails(ErrorCode.DATA_AWAY);
    assertEquals(3, j.fold(true).records());
    assertFolded();
  }

  @ParameterizedTest
  @CsvSource({"droppedTail SUSPECT DOWN, false", "tornAfterLast LOST LOST, true"})
  void salvageIsAdvisedOnlyIfNoReplicaMayReturn(String states, boolean advised) throws Exception {
    writeThreeRecords();
    become(states);
    AtomicLong nowNs = new AtomicLong();
    JournalService service = j.service(inlineWorld(nowNs));
    for (int i = 0; i < 2; i++) {
      nowNs.addAndGet(TimeUnit.MINUTES.toNanos(1));
      var _ = service.fold(j.journal);
    }
    assertEquals(advised, service.healthReasons().getFirst().remedy().contains("salvage"));
    assertEquals(advised, service.stuck(j.journal).orElseThrow().getMessage().contains("salvage"));
  }

  @Test
  void noFirstRecordIsConfirmedOnceAFoldHasBegun() throws Exception {
    JournalService service = j.service(inlineWorld(new AtomicLong()));
    var confirm = new JournalRequest.ConfirmJournal(j.journal.id());
    var _ = service.answer(confirm);
    j.dropped = _ -> true;
    var _ = service.fold(j.journal);
    assertTrue(j.isOpen());
    assertEquals(
        ErrorCode.CONFLICT,
        assertThrows(AshlarException.class, () -> service.answer(confirm)).code());
  }

  @Test
  void noOtherFoldStartsDuringASalvage() throws Exception {
    writeThreeRecords();
    become("tornAfterLast LOST LOST");
    AtomicLong nowNs = new AtomicLong();
    JournalService service = j.service(inlineWorld(nowNs));
    Runnable foldLater =
        () -> {
          nowNs.addAndGet(TimeUnit.MINUTES.toNanos(1));
          var _ = service.fold(j.journal);
        };
    foldLater.run();
    foldLater.run(); // the second failure makes the journal stuck
    AtomicInteger fences = new AtomicInteger();
    j.dropped =
        request -> {
          if (request instanceof ReplicaRequest.FenceJournal && fences.incrementAndGet() == 1) {
            foldLater.run();
          }
          return false;
        };
    service.answer(new JournalRequest.SalvageJournal(j.journal.inode()));
    assertEquals(1, fences.get());
    assertFolded();
  }

  /** A world with a manual clock, whose pools run each task on the caller's thread. */
  private static World inlineWorld(AtomicLong nowNs) {
    ClassLoader loader = World.class.getClassLoader();
    Object pool =
        Proxy.newProxyInstance(
            loader,
            new Class<?>[] {ExecutorService.class},
            (_, _, arguments) -> {
              ((Runnable) arguments[0]).run();
              return null;
            });
    return (World)
        Proxy.newProxyInstance(
            loader,
            new Class<?>[] {World.class},
            (_, method, arguments) ->
                switch (method.getName()) {
                  case "nanoTime" -> nowNs.get();
                  case "pool" -> pool;
                  default -> method.invoke(RealWorld.INSTANCE, arguments);
                });
  }

  @Test
  void lossNamesTheReplicasThatDoNotAnswer() throws Exception {
    writeThreeRecords();
    become("droppedTail droppedTail DOWN");
    String loss = j.fold(true).loss();
    assertTrue(loss.contains("disk " + DiskName.id(3) + ","), loss);
  }

  @Test
  void emptyJournalWaitsLikeOneThatARestartHasEmptied() throws Exception {
    j.killWriter();
    become("emptied DOWN DOWN");
    assertFoldFails(ErrorCode.DATA_AWAY);
    assertEquals(0, j.fold(true).records());
    assertFolded();
  }

  @ParameterizedTest
  @CsvSource({"droppedTail DOWN DOWN", "droppedTail LOST LOST"})
  void absentReplicaOfAnOpenJournalCannotBeGivenUpSafely(String states) throws Exception {
    writeThreeRecords();
    assertTrue(j.impactOfLosing(2).safe());
    become(states);
    assertEquals(List.of("/f"), j.impactOfLosing(2).files());
    assertTrue(j.impactOfLosing(4).safe());
  }

  @Test
  void lossOfAllReplicasIsReportedAsLoss() throws Exception {
    writeThreeRecords();
    become("LOST LOST LOST");
    assertFoldFails(ErrorCode.DATA_LOST);
  }

  @Test
  @Tag("extended")
  void fullJournalOnSsdsIsFolded() throws Exception {
    int recordBytes = (2 << 20) - 64;
    for (int i = 0; i < JournalFormat.MAX_SSD_BYTES >> 21; i++) {
      j.fsync(i % 5 * 1_500_001, recordBytes);
    }
    j.killWriter();
    j.fold(false);
    assertFolded();
  }

  @Test
  void damagedPieceOfALargeRecordIsReadFromAnotherReplica() throws Exception {
    j.fsync(0, 1 << 20);
    j.killWriter();
    j.replicas.getFirst().records.getFirst()[900_000] ^= 1;
    j.fold(false);
    assertFolded();
  }

  @Test
  void newLeaderRepeatsAFoldThatStoppedHalfway() throws Exception {
    for (int i = 0; i < 5; i++) {
      j.fsync(i * 1_000_000, 2_000_000);
    }
    j.killWriter();
    j.dropped = m -> m instanceof ChunkRequest.WriteBlock && j.stagedChunks() > 1;
    assertFoldFails(ErrorCode.UNAVAILABLE);
    j.dropped = _ -> false;
    become("LOST running running");
    j.fold(false);
    assertFolded();
  }

  @Test
  void dataBypassesTheLeader() throws Exception {
    for (int i = 0; i < 3; i++) {
      j.fsync(i * 1_000_000, 2_000_000);
    }
    j.killWriter();
    j.fold(false);
    assertFolded();
    assertEquals(0, j.leaderBytes);
  }

  @Test
  void unreadableRecordStopsTheFoldAndSalvageKeepsThoseBeforeIt() throws Exception {
    for (int i = 0; i < 3; i++) {
      j.fsync(i * 1_000_000, 1_500_000);
    }
    byte[] prefix = j.acknowledged();
    j.fsync(0, 1_000_000);
    j.killWriter();
    become("unreadable LOST LOST");
    assertFoldFails(ErrorCode.DATA_AWAY);
    assertEquals(3, j.fold(true).records());
    assertArrayEquals(prefix, j.content());
    assertEquals(0, j.stagedChunks());
  }

  @Test
  void serverThatReachesNoReplicaDoesNotCountAsACopy() throws Exception {
    writeThreeRecords();
    j.isolated = Set.of(4L);
    j.fold(false);
    assertFolded();
    assertEquals(1, j.missingBlocks());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void leaderCopiesTheDataIfTheServersReachNoReplica(boolean salvage) throws Exception {
    writeThreeRecords();
    j.isolated = Set.of(4L, 5L, 6L);
    assertEquals(new JournalEnds.Prefix(3, ""), j.fold(salvage));
    assertFolded();
  }

  @Test
  void leaderCopiesTheDataForServersThatDoNotKnowTheRequest() throws Exception {
    writeThreeRecords();
    j.dropped = m -> m instanceof ChunkRequest.FoldJournal;
    j.fold(false);
    assertFolded();
  }

  @Test
  void journalWhoseReplicasDifferIsFolded() throws Exception {
    writeThreeRecords();
    for (int i = 1; i < j.replicas.size(); i++) {
      var entry =
          new JournalFormat.Entry(9_100, 1, List.of(new JournalFormat.Write(0, new byte[i])));
      j.replicas.get(i).records.set(2, RecordCodec.encode(entry));
    }
    j.checksumsFollowRecords = true;
    j.fold(false);
    assertFolded();
  }
}
