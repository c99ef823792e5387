package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.files.BaseNotice;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.lifecycle.KeptVolume;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.LogBase;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Removed volumes, and volume commands that go on after a pause. */
@Tag("extended")
class KeptVolumeTest extends StoreFixture {
  private static final int BLOCKS = 512;

  private String ashlar(String words) {
    var result = cluster.run(words.split(" ", -1)).mustSucceed();
    return result.out() + result.err();
  }

  private String refused(String words) {
    var result = cluster.run(words.split(" ", -1));
    assertNotEquals(0, result.exit(), words);
    return result.err();
  }

  private List<KeptVolume> kept(String volume) throws AshlarException {
    return volumes.kept().list().stream().filter(each -> each.name().equals(volume)).toList();
  }

  private boolean hasFilesOf(KeptVolume volume) throws AshlarException {
    return entries().stream().anyMatch(entry -> entry.name().contains(volume.id()));
  }

  @Test
  void removedVolumeReturnsWithItsSnapshotsAndItsSchedule() throws IOException {
    int[] tags = createFilled("slip", BLOCKS);
    int[] first = tags.clone();
    volumes.snapshot(name("slip@s1"));
    absorbAll();
    overwrite("slip", tags, 0, 10, 2);
    volumes.schedule(name("slip"), Duration.ofDays(1), 5);
    String said = ashlar("volume rm slip --with-snapshots");
    assertEquals(List.of(), volumes.names("slip"));
    assertEquals(List.of(), fs.snapshots().schedules());
    assertTrue(ashlar("volume list --removed").contains("slip"));

    ashlar("volume create slip 1m");
    assertEquals(List.of(name("slip")), volumes.names("slip"));
    String undo = said.replaceFirst("(?s).*'ashlar (volume undelete [^']*)'.*", "$1");
    assertTrue(refused(undo).contains("give a new name"));
    ashlar("volume rm slip");
    assertTrue(refused("volume undelete slip").contains("--id"));
    for (int i = 0; i < 5; i++) {
      round();
    }
    ashlar(undo);
    verify("slip", tags);
    verify("slip@s1", first);
    assertEquals("slip", fs.snapshots().schedules().getFirst().volume());

    ashlar("volume rm slip --with-snapshots --discard");
    KeptVolume second = kept("slip").getFirst();
    ashlar("volume rm slip --discard");
    assertFalse(hasFilesOf(second));
    assertTrue(refused("volume rm slip --discard").contains("does not exist"));
  }

  @Test
  void baseThatWasOnlyAnnouncedIsNotTakenAfterTheStoreHasReleasedIt() throws IOException {
    int[] tags = createFilled("pending", BLOCKS);
    volumes.snapshot(name("pending@s1"));
    absorbAll();
    overwrite("pending", tags, 0, 100, 2);
    long log = volumes.identity(name("pending"));
    LogHead head = LogHead.read(fs, RealWorld.INSTANCE, log);
    LogBase released = new LogBase(head.base().store(), new Epoch(1_000), head.bytes() / BLOCK);
    KeptVolume kept = volumes.kept().remove(name("pending"), log, true);
    new BaseNotice(released, head.base().epoch(), (long) BLOCKS * BLOCK, BaseNotice.Pressure.NONE)
        .write(fs, log);
    volumes.kept().undelete(kept, name("pending"));
    assertEquals(Optional.empty(), BaseNotice.read(fs, log));
    verify("pending", tags);
    volumes.removeWithSnapshots(name("pending"));
  }

  @Test
  void keptVolumeExpiresAndItsCloneStays() throws IOException {
    int[] tags = createFilled("old", BLOCKS);
    volumes.snapshot(name("old@s1"));
    absorbAll();
    volumes.cloneSnapshot(name("old@s1"), name("offspring"));
    ashlar("volume rm old --with-snapshots");
    KeptVolume kept = kept("old").getFirst();
    round();
    assertEquals(1, kept("old").size());
    String record = kept.removed().minus(Duration.ofDays(3).plusMinutes(1)).toEpochMilli() + " old";
    fs.setxattr(kept.inode(), "system.volume.removed", record.getBytes(UTF_8), false, true);
    restartJob();
    roundsUntil("the expiry", () -> !hasFilesOf(kept));
    verify("offspring", tags);
  }

  @Test
  void removalThatWasKilledIsFinishedBeforeItsNameIsUsedAgain() throws IOException {
    int[] tags = createFilled("killed", 4);
    volumes.snapshot(name("killed@s1"));
    try (InterceptedClient client = new InterceptedClient(ClientConfig.of(cluster.address()))) {
      client.intercept((request, forward) ->
          request instanceof Command.Rename m && m.name().equals("killed@s1")
              ? InterceptedClient.failure(ErrorCode.INTERNAL, "killed")
              : forward.get());
      long log = volumes.identity(name("killed"));
      assertThrows(
          AshlarException.class, () -> volumesOf(client).kept().remove(name("killed"), log, true));
    }
    ashlar("volume create killed 1m");
    assertEquals(List.of(name("killed")), volumes.names("killed"));
    ashlar("volume undelete killed revived");
    verify("revived@s1", tags);
    volumes.removeWithSnapshots(name("revived"));
  }

  @Test
  void laterRollbacksDisplaceNoEarlierState() throws IOException {
    var _ = createFilled("routine", 1);
    volumes.snapshot(name("routine@s1"));
    absorbAll();
    VolumeRef mistake = volumes.rollbackWithSafety(name("routine@s1")).orElseThrow();
    for (int i = 0; i < 11; i++) {
      var _ = volumes.rollbackWithSafety(name("routine@s1"));
    }
    assertTrue(volumes.names("routine@").contains(mistake));
    volumes.removeWithSnapshots(name("routine"));
  }

  @Test
  void damagedStateIsDroppedOnlyWithDiscard() throws IOException {
    int[] tags = createFilled("damaged", 4);
    volumes.snapshot(name("damaged@s1"));
    absorbAll();
    FixtureFiles.put(fs, "garbage", new byte[BLOCK], "");
    fs.rename(
        Attr.ROOT, "garbage", fs.resolve("/.volumes").attr().inode(), "damaged", false, false);
    assertTrue(refused("volume rm damaged --with-snapshots").contains("add --discard"));
    assertTrue(refused("volume rollback damaged@s1").contains("add --discard"));
    ashlar("volume rollback damaged@s1 --discard");
    verify("damaged", tags);
  }

  @Test
  void managerSurvivesARollbackAndKeepsOthersAway() throws IOException {
    ashlar("volume create managed 1m --manager one");
    ashlar("volume snapshot managed@s1");
    absorbAll();
    ashlar("volume rollback managed@s1 --discard");
    assertTrue(refused("volume assign managed two").contains("managed by one"));
    assertTrue(
        refused("volume rm managed --with-snapshots --manager two").contains("managed by one"));
    ashlar("volume unassign managed");
    assertTrue(
        refused("volume rm managed --with-snapshots --manager two").contains("has no manager"));
    ashlar("volume assign managed two");
    ashlar("volume rm managed --with-snapshots --discard --manager two");
  }

  private static VolumeService volumesOf(InterceptedClient client) {
    return new VolumeService(client.files(), RealWorld.INSTANCE, "late", Duration.ofSeconds(30));
  }

  @ParameterizedTest
  @ValueSource(strings = {"rollback", "discard"})
  void pausedCommandLeavesTheNextVolumeOfThatNameAlone(String command) throws IOException {
    pauseAtEachStep(command);
  }

  @ParameterizedTest
  @ValueSource(strings = {"keep", "rename", "snapshot", "unsnapshot", "shrink"})
  @Tag("slow")
  void otherPausedCommandsLeaveItAloneToo(String command) throws IOException {
    pauseAtEachStep(command);
  }

  /** Before each of its changes in turn, the command loses its lease and its volume's name. */
  private void pauseAtEachStep(String command) throws IOException {
    for (int step = 0; ; step++) {
      String volume = command + step;
      var _ = createFilled(volume, 4);
      volumes.snapshot(name(volume + "@s1"));
      absorbAll();
      AtomicInteger left = new AtomicInteger(step);
      AtomicReference<int[]> successor = new AtomicReference<>();
      Thread caller = Thread.currentThread();
      try (InterceptedClient client = new InterceptedClient(ClientConfig.of(cluster.address()))) {
        client.intercept((request, forward) -> {
          if (Thread.currentThread().equals(caller)
              && request instanceof Command
              && left.getAndDecrement() == 0) {
            successor.set(assertDoesNotThrow(() -> replace(volume)));
          }
          return forward.get();
        });
        try {
          run(volumesOf(client), command, volume);
        } catch (AshlarException e) {
          assertNotNull(successor.get(), e::toString);
        }
      }
      if (successor.get() == null) {
        return;
      }
      assertEquals(List.of(name(volume + "@s1")), volumes.names(volume + "@"), volume);
      verify(volume, successor.get());
      verify(volume + "@s1", successor.get());
      volumes.removeWithSnapshots(name(volume));
    }
  }

  private static void run(VolumeService late, String command, String volume)
      throws AshlarException {
    switch (command) {
      case "discard" -> late.removeWithSnapshots(name(volume));
      case "keep" -> late.kept().remove(name(volume), late.identity(name(volume)), true);
      case "rollback" -> late.rollbackWithSafety(name(volume + "@s1"));
      case "rename" -> late.rename(name(volume), name("moved-" + volume));
      case "snapshot" -> late.snapshot(name(volume + "@s2"));
      case "unsnapshot" -> late.remove(name(volume + "@s1"));
      default -> late.resize(name(volume), BLOCK, true);
    }
  }

  /** Gives a name to a new volume with a snapshot, and returns its content. */
  private int[] replace(String volume) throws IOException {
    if (volumes.names(volume).contains(name(volume))) {
      fs.internal().breakLease(volumes.identity(name(volume)));
      volumes.removeWithSnapshots(name(volume));
    } else if (volume.startsWith("rename")) {
      Calls.attempt(
          () -> volumes.rename(name(volume), name("moved-" + volume)), ErrorCode.NOT_FOUND);
    }
    int[] tags = createFilled(volume, 4);
    overwrite(volume, tags, 0, 4, 7);
    volumes.snapshot(name(volume + "@s1"));
    return tags;
  }
}
