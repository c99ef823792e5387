package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.AccessKey;
import dev.ashlar.protocol.message.KeyLimits;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.replication.DirectoryReplica;
import dev.ashlar.replication.Restorer;
import dev.ashlar.replication.site.SiteAccess;
import dev.ashlar.replication.site.SitePromotion;
import dev.ashlar.replication.site.SiteReplication;
import dev.ashlar.testing.Seed;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.replica.VolumeReplica;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A job for a site under kills, mistakes and members that fail. */
@Tag("slow")
class SiteMishapTest extends SiteJobs {
  @Test
  void siteThatHasSentNoRoundIsDemotedWithItsNewVolumes() throws IOException {
    replicate("--switch");
    String added = job + "-new";
    second.volumes.create(VolumeRef.parse(added), 1 << 20, "");
    write(second, added, 2);
    first.administer("replication promote " + job);
    assertTrue(first.refused(command("")).contains("has taken over"));
    assertReadOnly(second);
    assertThrows(AshlarException.class, () -> write(second, added, 3));
    assertTrue(
        assertThrows(AshlarException.class, () -> write(second, disk, 3))
            .getMessage()
            .contains("makes that one read-only"));
    assertTrue(second.run("replication status " + job).text().contains("was never sent"));
    replicate("--force");
    replicate("--switch");
    write(second, added, 4);
    replicate("");
    assertEquals(4, read(first, added));
  }

  @Test
  void oneMemberCannotBePromotedEndedOrReleasedByItsTenant() throws IOException {
    String remedy = "ashlar replication promote " + job;
    assertTrue(
        assertThrows(AshlarException.class, () -> write(second, disk, 2))
            .getMessage()
            .contains(remedy));
    assertTrue(second.refused("replicate " + files + " --end").contains(remedy));
    assertTrue(
        first.refused("replicate " + files + " --end" + second.trustedTarget()).contains(remedy));
    Path tenant =
        second.cluster.issueDirectory(
            PeerIdentity.of("tenant", IdentityRole.CLIENT).withVolume(disk));
    VolumeRef round = second.volumes.names(disk + "@").getFirst();
    assertTrue(
        second
            .refused("volume release " + round + " replication-copy --credentials " + tenant)
            .contains(remedy));
    assertReadOnly(second);
  }

  @Test
  void newMemberThatFailsOrIsSlowHoldsUpNoOther() throws IOException {
    String taken = job + "-0taken";
    String large = job + "-0large";
    for (Site site : List.of(first, second)) {
      site.volumes.create(VolumeRef.parse(taken), 1 << 20, "");
      write(site, taken, site == first ? 2 : 3);
    }
    first.volumes.create(VolumeRef.parse(large), 1 << 30, "");
    try (AttachedVolume volume = first.volumes.attach(VolumeRef.parse(large), () -> 32 << 20)) {
      for (int i = 0; i < 160; i++) {
        volume.write((long) i << 20, ByteBuffer.allocate(1 << 20).putInt(0, 7).putInt(4, i));
      }
      volume.flush();
    }
    writeAll(first, 2);
    List<String> notices = new ArrayList<>();
    SiteJob done = job(notices::add, _ -> {}).round(false, false);
    assertEquals(List.of(2, 2, 2), readAll(second));
    assertEquals(3, read(second, taken));
    assertEquals(3, done.size());
    assertTrue(notices.toString().contains("without " + taken), notices::toString);
    assertTrue(job(_ -> {}, _ -> {}).round(false, false).has(large));
    assertEquals(7, read(second, large));
  }

  @Test
  void keysThatAKilledRoundHasCopiedAreRemovedWithTheirOriginals() throws Exception {
    String trusted = "replicate --job " + job + second.trustedTarget() + " ";
    first.administer(trusted + files + " --prefix " + job + "- --s3-keys");
    try (AshlarFileSystem one = first.connectAsAdmin();
        AshlarFileSystem two = second.connectAsAdmin()) {
      List<String> ids = IntStream.range(0, 60).mapToObj(i -> "KILLED" + i).toList();
      for (String id : ids) {
        one.accessKeys()
            .add(
                new AccessKey(id, id.toLowerCase(Locale.ROOT), List.of(), false, 1),
                "secret",
                KeyLimits.NONE);
      }
      CompletableFuture<Void> round;
      try (AshlarFileSystem doomed = second.connectAsAdmin()) {
        SiteReplication dying =
            job(
                new SiteAccess(one, RealWorld.INSTANCE, "the test", _ -> {}),
                new SiteAccess(doomed, RealWorld.INSTANCE, "the test", _ -> {}),
                _ -> {},
                _ -> {});
        round =
            CompletableFuture.runAsync(() -> assertDoesNotThrow(() -> dying.round(false, false)));
        InProcessCluster.await("the first key", () -> !two.accessKeys().list().isEmpty());
      }
      round.exceptionally(_ -> null).get();
      for (String id : ids) {
        one.accessKeys().remove(id);
      }
      first.administer(trusted.strip());
      assertEquals(List.of(), two.accessKeys().list());
    }
  }

  @Test
  void nameThatTheCopyUsesIsRefusedBeforeAnythingIsSent() throws IOException {
    VolumeRef taken = VolumeRef.parse(job + "-taken");
    first.volumes.create(taken, 1 << 20, "");
    second.volumes.create(taken, 1 << 20, "");
    writeAll(first, 2);
    try (var _ = second.volumes.attach(taken, () -> 8 << 20)) {
      String refusal = first.refused(command(""));
      String peer = access(first, _ -> {}).find(job).orElseThrow().peer();
      assertTrue(refusal.contains(peer + " has other data"), refusal);
    }
    assertEquals(List.of(1, 1, 1), readAll(second));
    second.run("volume rename " + taken + " own-" + taken);
    replicate("");
    assertEquals(List.of(2, 2, 2), readAll(second));
  }

  @Test
  void volumesThatAreRemovedDuringARoundDoNotStopIt() throws IOException {
    String sending = job + "-aa";
    first.volumes.create(VolumeRef.parse(sending), 1 << 20, "");
    write(first, sending, 2);
    writeAll(first, 2);
    SiteJob done =
        job(
                _ -> {},
                atSecondData(() -> {
                  first.run("volume rm " + disk);
                  first.run("volume rm " + other);
                }))
            .round(false, false);
    assertFalse(done.has(other));
    assertEquals(List.of(2, 1, 2), readAll(second));
    assertEquals(List.of(), first.volumes.names(other));
  }

  @Test
  void roundDoesNotCompleteWithoutAVolumeThatIsRenamedDuringIt() throws IOException {
    String renamed = job + "-c";
    write(first, job + "-a", 2);
    first.volumes.create(VolumeRef.parse(job + "-aa"), 1 << 20, "");
    write(first, job + "-aa", 2);
    write(first, other, 2);
    SiteReplication round =
        job(_ -> {}, atSecondData(() -> first.run("volume rename " + other + " " + renamed)));
    assertThrows(AshlarException.class, () -> round.round(false, false));
    replicate("");
    assertEquals(2, read(second, renamed));
    assertEquals(1, first.volumes.names(renamed + "@").size());
  }

  private static Consumer<Change> atSecondData(Runnable action) {
    AtomicInteger seen = new AtomicInteger();
    return change -> {
      if (change instanceof Change.Data && seen.incrementAndGet() == 2) {
        action.run();
      }
    };
  }

  @Test
  void copiesThatOnlyAnIncompleteRoundHasSentCanBeReplacedAndLeave() throws IOException {
    String reused = job + "-0";
    String gone = job + "-1";
    for (String name : List.of(reused, gone)) {
      first.volumes.create(VolumeRef.parse(name), 1 << 20, "");
      write(first, name, 2);
    }
    writeAll(first, 2);
    assertThrows(CancellationException.class, () -> dyingAt(3).round(false, true));
    first.run("volume rm " + reused);
    first.run("volume rm " + gone);
    first.volumes.create(VolumeRef.parse(reused), 1 << 20, "");
    write(first, reused, 3);
    assertTrue(replicate("").contains(gone + " has left the job"));
    assertEquals(3, read(second, reused));
  }

  @Test
  void retryOfARoundSendsOnlyTheVolumesThatHaveChangedAgain() throws IOException {
    writeAll(first, 2);
    assertThrows(CancellationException.class, () -> dyingAt(3).round(false, false));
    List<VolumeRef> before = second.volumes.names(disk + "@");
    write(first, other, 3);
    var _ = dyingAt(0).round(false, false);
    assertEquals(before, second.volumes.names(disk + "@"));

    replicate("--keep 1 " + files + " --prefix " + job + "-");
    writeAll(first, 4);
    assertThrows(CancellationException.class, () -> dyingAt(3).round(false, false));
    var _ = dyingAt(0).round(false, false);
    writeAll(first, 5);
    assertThrows(CancellationException.class, () -> dyingAt(3).round(false, false));
    second.administer("replication promote " + job);
    assertEquals(List.of(4, 4, 4), readAll(second));
  }

  @Test
  void statusNamesWhatHasNotBeenSent() throws IOException {
    first.volumes.create(VolumeRef.parse(job + "-new"), 1 << 20, "");
    String status = first.run("replication status " + job).text();
    assertTrue(status.matches("(?s).*" + job + "-new +source .* has not been sent yet.*"), status);
    assertTrue(first.run("replication list").text().contains("1 not sent yet"));
  }

  @Test
  void jobEndsInTheMiddleOfARound() throws IOException {
    writeAll(first, 2);
    assertThrows(CancellationException.class, () -> dyingAt(3).round(false, true));
    replicate("--end");
    assertEquals(List.of(2, 2, 1), readAll(second));
    writeAll(second, 3);
    assertEquals(List.of(), first.volumes.names(disk + "@"));
  }

  @Test
  void settingsStayWithTheJobAndAnotherScopeNeedsAnotherName() throws IOException {
    replicate("--lock 1h");
    String added = job + "-new";
    first.volumes.create(VolumeRef.parse(added), 1 << 20, "");
    replicate("");
    assertTrue(
        second.volumes.protections(VolumeRef.parse(added)).values().stream()
            .anyMatch(each -> each.lockedUntilMs() > 0));
    second.fs.mkdirs("/own", 0755);
    assertTrue(
        second
            .refused("replicate --job " + job + " /own" + first.target())
            .contains("another name"));
  }

  @Test
  void handoverNamesTheSiteThatHasTakenOver() throws IOException {
    List<String> notices = new ArrayList<>();
    job(notices::add, _ -> {}).switchOver();
    assertTrue(notices.getLast().matches("The site at .* has taken over.*"), notices::toString);
    job(notices::add, _ -> {}).failBack();
    assertTrue(notices.getLast().startsWith("This site has taken over"), notices::toString);
  }

  @Test
  void handoverThatCannotFinishIsReportedAndCanBeCalledOff() throws IOException {
    SiteReplication dying =
        job(
            notice -> {
              if (notice.contains("sending its last changes")) {
                throw new CancellationException();
              }
            },
            _ -> {});
    assertThrows(CancellationException.class, dying::switchOver);
    awaitHealth(first, "FAILOVER_UNFINISHED");
    assertTrue(first.refused(command("")).contains("To call it off"));
    first.administer("replication promote " + job);
    writeAll(first, 2);
    replicate("");
    assertEquals(List.of(2, 2, 2), readAll(second));
  }

  /**
   * Each write stores the next number in one member. A site's state is right if all members have
   * what they had at one and the same moment, and a write is kept if some state or snapshot has it.
   * Each operation is first killed at a random message or change, and then repeated.
   */
  @Test
  void randomWritesKillsAndFailoversTearNoCopyAndLoseNoWrite() throws IOException {
    Random random = Seed.random();
    Site inUse = first;
    List<Integer> state = new ArrayList<>(List.of(1, 1, 1));
    List<Integer> lastRound = List.copyOf(state);
    for (int step = 2; step < 26; step++) {
      for (int member = 0; member < state.size(); member++) {
        if (random.nextBoolean()) {
          write(inUse, members().get(member), step);
          state.set(member, step);
        }
      }
      Site copy = inUse == first ? second : first;
      Runnable fuse = fuse(1 + random.nextInt(8));
      SiteReplication dying = job(_ -> fuse.run(), _ -> fuse.run());
      switch (random.nextInt(4)) {
        case 0, 1 -> {
          boolean thorough = random.nextBoolean();
          if (survives(() -> dying.round(false, thorough))) {
            lastRound = List.copyOf(state);
            assertEquals(lastRound, readAll(copy));
          }
          assertReadOnly(copy);
        }
        case 2 -> {
          var _ = survives(inUse == first ? dying::switchOver : dying::failBack);
          replicate(inUse == first ? "--switch" : "--back");
          assertReadOnly(inUse);
          inUse = copy;
          lastRound = List.copyOf(state);
          assertEquals(state, readAll(inUse));
        }
        default -> {
          Runnable early = fuse(1 + random.nextInt(3));
          var _ =
              survives(() ->
                  SitePromotion.promote(access(copy, _ -> early.run()), job, _ -> early.run()));
          copy.administer("replication promote " + job);
          assertEquals(lastRound, readAll(copy));
          assertTrue(first.refused(command("")).contains("has taken over"));
          assertReadOnly(inUse);
          assertEquals(state, readAll(inUse));
          var _ = survives(() -> dying.round(true, true));
          replicate("--force");
          for (int i = 0; i < state.size(); i++) {
            assertTrue(
                state.get(i).equals(lastRound.get(i))
                    || isKept(inUse, members().get(i), state.get(i)));
          }
          assertEquals(lastRound, readAll(inUse));
          inUse = copy;
          state = new ArrayList<>(lastRound);
        }
      }
    }
  }

  /** Kills its caller at the so many-th call. */
  private static Runnable fuse(int calls) {
    AtomicInteger left = new AtomicInteger(calls);
    return () -> {
      if (left.decrementAndGet() == 0) {
        throw new CancellationException();
      }
    };
  }

  private static boolean survives(Calls.Action<IOException> operation) throws IOException {
    try {
      operation.run();
      return true;
    } catch (CancellationException e) {
      return false;
    }
  }

  private static boolean isKept(Site site, String name, int value) throws IOException {
    boolean directory = name.startsWith("/");
    Replica replica =
        directory
            ? new DirectoryReplica(site.fs, RealWorld.INSTANCE, name, _ -> {})
            : new VolumeReplica(site.volumes, VolumeRef.parse(name), _ -> {});
    for (Replica.Point each : replica.snapshots()) {
      if (each.name().startsWith(Restorer.SAFETY_PREFIX)
          && read(site, name + (directory ? "/.snapshots/" : "@") + each.name()) == value) {
        return true;
      }
    }
    return false;
  }
}
