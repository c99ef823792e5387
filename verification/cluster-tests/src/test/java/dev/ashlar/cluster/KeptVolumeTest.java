package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileHandle;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.MonitorRequest;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.KeptVolume;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.reclaim.VolumeReclaimer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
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
    return entries().stream()
        .anyMatch(entry -> VolumeFiles.belongsTo(entry.name(), volume.storedAs().volume()));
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
  void keptVolumeExpiresAndItsCloneStays() throws IOException {
    int[] tags = createFilled("old", BLOCKS);
    volumes.snapshot(name("old@s1"));
    absorbAll();
    volumes.cloneSnapshot(name("old@s1"), name("offspring"));
    ashlar("volume rm old --with-snapshots");
    KeptVolume kept = kept("old").getFirst();
    roundAt(kept.expires().minusSeconds(60));
    assertTrue(hasFilesOf(kept));
    roundAt(kept.expires().plusSeconds(60));
    assertFalse(hasFilesOf(kept));
    for (int i = 0; i < 5; i++) {
      round();
    }
    verify("offspring", tags);
  }

  /** Runs a round of a job that takes this for the time of the cluster. */
  private void roundAt(Instant now) throws IOException {
    try (InterceptedClient client = new InterceptedClient(ClientConfig.of(cluster.address()))) {
      client.intercept((request, forward) ->
          request instanceof MonitorRequest.GetTrustedTime
              ? forward
                  .get()
                  .thenApply(reply ->
                      new RpcReply(
                          new MonitorReply.TrustedTime(now.toEpochMilli()), reply.payload()))
              : forward.get());
      var _ = new VolumeReclaimer(client.files(), RealWorld.INSTANCE).round();
    }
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
    try (FileHandle log = leaseLog(fs, name("damaged"))) {
      fs.append(log, ByteBuffer.allocate(BLOCK));
    }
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
  @ValueSource(strings = {"rollback", "copyback", "discard"})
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
      if (!command.equals("copyback")) { // that one goes through a draft
        absorbAll();
      }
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
      case "rollback", "copyback" -> late.rollbackWithSafety(name(volume + "@s1"));
      case "rename" -> late.rename(name(volume), name("moved-" + volume));
      case "snapshot" -> late.snapshot(name(volume + "@s2"));
      case "unsnapshot" -> late.remove(name(volume + "@s1"));
      default -> late.resize(name(volume), BLOCK, true);
    }
  }

  /** Gives a name to a new volume with a snapshot, and returns its content. */
  private int[] replace(String volume) throws IOException {
    if (volumes.names(volume).contains(name(volume))) {
      volumes.detachByForce(name(volume));
      volumes.removeWithSnapshots(name(volume));
    }
    int[] tags = createFilled(volume, 4);
    overwrite(volume, tags, 0, 4, 7);
    volumes.snapshot(name(volume + "@s1"));
    return tags;
  }
}
