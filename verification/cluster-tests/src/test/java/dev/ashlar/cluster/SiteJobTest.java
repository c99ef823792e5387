package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.maintenance.site.SiteAccess;
import dev.ashlar.maintenance.site.SiteReplication;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.AccessKey;
import dev.ashlar.protocol.message.KeyLimits;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.replication.Change;
import dev.ashlar.replication.DirectoryReplica;
import dev.ashlar.replication.Replica;
import dev.ashlar.replication.Restorer;
import dev.ashlar.replication.internal.JobSettings;
import dev.ashlar.testing.Seed;
import dev.ashlar.volume.AttachedVolume;
import dev.ashlar.volume.VolumeName;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CancellationException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A job for several directories and volumes, between two sites. */
@Tag("extended")
class SiteJobTest {
  private static final int BYTES = 4_096;

  @TempDir static Path dir;
  private static Site first;
  private static Site second;
  private static int jobs;

  private final String job = "j" + ++jobs;
  private final String files = "/" + job;
  private final String disk = job + "-a";
  private final String other = job + "-b";

  @BeforeAll
  static void start() throws IOException {
    first = new Site(Files.createDirectory(dir.resolve("first")));
    second = new Site(Files.createDirectory(dir.resolve("second")));
  }

  @AfterAll
  static void stop() {
    try (var _ = first) {
      second.close();
    }
  }

  @BeforeEach
  void setUpJob() throws IOException {
    first.fs.mkdirs(files, 0755);
    for (String volume : List.of(disk, other)) {
      first.volumes.create(VolumeName.parse(volume), 1 << 20, "");
    }
    writeAll(first, 1);
    replicate(files + " --prefix " + job + "-");
  }

  private String command(String options) {
    return "replicate --job " + job + second.target() + " " + options;
  }

  private String replicate(String options) {
    return first.run(command(options)).text();
  }

  private static void write(Site site, String name, int value) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(BYTES).putInt(0, value);
    if (name.startsWith("/")) {
      try (FileWriter writer = site.fs.stage(name + "/file", StageOptions.DEFAULT)) {
        writer.write(bytes);
        writer.commit();
      }
    } else {
      try (AttachedVolume volume = site.volumes.attach(VolumeName.parse(name), () -> 8 << 20)) {
        volume.write(0, bytes);
        volume.flush();
      }
    }
  }

  private static int read(Site site, String name) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(BYTES);
    if (name.startsWith("/")) {
      try (FileReader reader = site.fs.reader(name + "/file")) {
        reader.read(0, bytes);
      }
    } else {
      try (AttachedVolume volume =
          site.volumes.attachReadOnly(VolumeName.parse(name), () -> 8 << 20)) {
        volume.read(0, bytes);
      }
    }
    return bytes.getInt(0);
  }

  private List<String> members() {
    return List.of(disk, other, files);
  }

  private void writeAll(Site site, int value) throws IOException {
    for (String name : members()) {
      write(site, name, value);
    }
  }

  private List<Integer> readAll(Site site) throws IOException {
    List<Integer> values = new ArrayList<>();
    for (String name : members()) {
      values.add(read(site, name));
    }
    return values;
  }

  private void assertReadOnly(Site site) {
    for (String name : members()) {
      AshlarException refusal = assertThrows(AshlarException.class, () -> write(site, name, -1));
      assertTrue(ErrorReason.READ_ONLY_COPY.isCauseOf(refusal), refusal::toString);
    }
  }

  /** A job whose process dies at its so many-th change. */
  private SiteReplication dyingAt(int change) throws AshlarException {
    AtomicInteger left = new AtomicInteger(change);
    return new SiteReplication(
        new SiteAccess(first.fs, RealWorld.INSTANCE, "the test", _ -> {}),
        new SiteAccess(second.fs, RealWorld.INSTANCE, "the test", _ -> {}),
        job,
        JobSettings.Options.NONE,
        new SiteReplication.Listener() {
          @Override
          public void notice(String line) {}

          @Override
          public void progress(Change each) {
            if (each instanceof Change.Data && left.decrementAndGet() == 0) {
              throw new CancellationException();
            }
          }
        });
  }

  @Test
  void plannedSwitchLosesNothingAndNewVolumesReturn() throws IOException {
    assertReadOnly(second);
    writeAll(first, 2);
    replicate("--switch");
    assertEquals(List.of(2, 2, 2), readAll(second));
    assertReadOnly(first);
    writeAll(second, 3);
    String added = job + "-new";
    second.volumes.create(VolumeName.parse(added), 1 << 20, "");
    write(second, added, 3);
    replicate("--back");
    assertEquals(List.of(3, 3, 3), readAll(first));
    assertEquals(3, read(first, added));
    assertReadOnly(second);
    writeAll(first, 4);
    replicate("");
    assertEquals(List.of(4, 4, 4), readAll(second));
    replicate("--end");
    writeAll(second, 5);
    assertFalse(first.run("replication list").text().contains(job));
    assertFalse(second.run("replication list").text().contains(job));
  }

  @Test
  void promotionUndoesAnIncompleteRoundAndTheFailbackKeepsTheUnsentWrites() throws IOException {
    writeAll(first, 2);
    assertThrows(CancellationException.class, () -> dyingAt(3).round(false, true));
    assertEquals(List.of(2, 2), readAll(second).subList(0, 2));
    second.administer("replication promote " + job);
    assertEquals(List.of(1, 1, 1), readAll(second));
    write(second, disk, 3);
    second.administer("replication promote " + job);
    assertEquals(List.of(3, 1, 1), readAll(second));

    write(first, other, 4);
    assertTrue(first.refused(command("")).contains("replication back " + job));
    assertReadOnly(first);
    assertTrue(first.run("replication status " + job).text().contains("volume diff " + other));
    InProcessCluster.await(
        "health", () -> first.attempt("health", new byte[0]).text().contains("SOURCE_DEMOTED"));
    replicate("--back");
    assertEquals(List.of(3, 1, 1), readAll(first));
    VolumeName kept = first.volumes.names(other + "@before-restore-").getFirst();
    assertEquals(4, read(first, kept.toString()));
    writeAll(first, 5);
    replicate("");
    assertEquals(List.of(5, 5, 5), readAll(second));
  }

  @Test
  void volumesComeAndGoAndIdleOnesGetNoSnapshot() throws IOException {
    String clone = job + "-0clone";
    first.run("volume snapshot " + disk + "@gold");
    first.run("volume clone " + disk + "@gold " + clone);
    assertTrue(replicate("").contains("(0 B of data"));
    assertEquals(1, read(second, clone));
    List<VolumeName> before = second.volumes.names(job + "-");
    var _ = dyingAt(0).round(false, false);
    assertEquals(before, second.volumes.names(job + "-"));

    first.run("volume rm " + other);
    assertTrue(replicate("").contains(other + " has left the job"));
    assertEquals(1, read(second, other));
    assertTrue(second.refused("volume rm " + other).contains("read-only copy"));
    first.volumes.create(VolumeName.parse(other), 1 << 20, "");
    write(first, other, 2);
    replicate("");
    assertEquals(2, read(second, other));
  }

  @Test
  void renamedVolumeGoesOnWithChangesOnlyAndItsOldCopyExpires() throws IOException {
    String renamed = job + "-renamed";
    first.run("volume rename " + other + " " + renamed);
    assertTrue(replicate("").contains("(0 B of data"));
    assertEquals(1, read(second, renamed));
    assertEquals(1, first.volumes.names(renamed + "@").size());
    assertTrue(second.refused("volume rename " + disk + " x").contains("read-only copy"));

    backdateDeparture(Duration.ofDays(6));
    replicate("");
    assertEquals(1, read(second, other));
    backdateDeparture(Duration.ofDays(4));
    second.run("volume snapshot " + other + "@mine");
    replicate("");
    assertEquals(1, read(second, other));
    second.run("volume rm " + other + "@mine");
    replicate("");
    assertEquals(List.of(), second.volumes.names(other));
    assertEquals(1, read(second, renamed));
  }

  /** Makes the second site believe that its volumes have left the job so much earlier. */
  private void backdateDeparture(Duration age) throws AshlarException {
    SiteJob stored =
        new SiteAccess(second.fs, RealWorld.INSTANCE, "the test", _ -> {}).find(job).orElseThrow();
    List<SiteJob.Member> members =
        stored.members().stream()
            .map(m -> m.removed() ? m.leftAt(m.leftMs() - age.toMillis()) : m)
            .toList();
    var _ =
        second
            .fs
            .commandChannel(FeatureLevel.REPLICA_ROLES, "")
            .submit(
                new TreeCommand.PutSiteJob(stored.withRound(stored.takenMs(), members)),
                MasterReply.Done.class);
  }

  @Test
  void volumeThatWasRemovedAtTheSecondSiteDoesNotReturnWithTheFailback() throws IOException {
    second.administer("replication promote " + job);
    second.run("volume rm " + other);
    replicate("--back");
    replicate("");
    assertEquals(List.of(), second.volumes.names(other));
    assertEquals(1, read(first, other));
    assertTrue(first.run("replication status " + job).text().contains("has left the job"));
  }

  @Test
  void keysAndQuotasTravelWithTheReplicationRole() throws IOException {
    String scope = files + " --prefix " + job + "- --s3-keys";
    assertTrue(first.refused(command(scope)).contains("--replication"));
    String trusted = "replicate --job " + job + second.trustedTarget() + " ";
    try (AshlarFileSystem one = first.connectAsAdmin();
        AshlarFileSystem two = second.connectAsAdmin()) {
      KeyLimits limits = new KeyLimits("anna/", true, 0, "");
      one.accessKeys().add(key("ANNA", "backup"), "secret", limits);
      one.accessKeys().add(key("GONE", "gone"), "secret", KeyLimits.NONE);
      one.accessKeys().add(key("CLASH", "clash"), "secret", KeyLimits.NONE);
      two.accessKeys().add(key("CLASH", "clash"), "another", KeyLimits.NONE);
      two.accessKeys().add(key("OWN", "backup"), "secret", KeyLimits.NONE);
      first.administer("quota set " + files + " --files 100");
      assertTrue(first.administer(trusted + scope).contains("lacks the S3 key CLASH"));
      assertEquals(List.of("ANNA", "CLASH", "GONE", "OWN"), ids(two));
      assertEquals(Map.of("ANNA", limits), two.accessKeys().limits());
      one.accessKeys().remove("GONE");
      one.accessKeys().remove("CLASH");
      assertTrue(first.administer(trusted + "--switch").contains("has the quota of its source"));
      assertEquals(List.of("ANNA", "CLASH", "OWN"), ids(two));
      first.administer(trusted + "--back");
      assertEquals(List.of("ANNA", "CLASH", "OWN"), ids(one));

      one.accessKeys().remove("OWN"); // after the last round
      second.administer("replication promote " + job);
      first.administer(trusted + "--back");
      assertEquals(List.of("ANNA", "CLASH"), ids(one));
      assertEquals(ids(one), ids(two));
    }
  }

  private static AccessKey key(String id, String name) {
    return new AccessKey(id, name, List.of(), false, 1);
  }

  private static List<String> ids(AshlarFileSystem fs) throws AshlarException {
    return fs.accessKeys().list().stream().map(AccessKey::id).sorted().toList();
  }

  /**
   * Each write stores the next number in one member. A site's state is right if all members have
   * what they had at one and the same moment, and a write is kept if some state or snapshot has it.
   */
  @Test
  @Tag("slow")
  void randomWritesKillsAndFailoversTearNoCopyAndLoseNoWrite() throws IOException {
    Random random = Seed.random();
    Site inUse = first;
    List<Integer> state = new ArrayList<>(List.of(1, 1, 1));
    List<Integer> lastRound = List.copyOf(state);
    for (int step = 2; step < 40; step++) {
      Site copy = inUse == first ? second : first;
      switch (random.nextInt(8)) {
        case 0 -> {
          replicate("");
          lastRound = List.copyOf(state);
          assertEquals(lastRound, readAll(copy));
        }
        case 1, 2 -> {
          try {
            var _ = dyingAt(1 + random.nextInt(3)).round(false, random.nextBoolean());
            lastRound = List.copyOf(state);
          } catch (CancellationException e) {
            assertReadOnly(copy);
          }
        }
        case 3 -> {
          replicate(inUse == first ? "--switch" : "--back");
          assertReadOnly(inUse);
          inUse = copy;
          lastRound = List.copyOf(state);
          assertEquals(state, readAll(inUse));
        }
        case 4 -> {
          copy.administer("replication promote " + job);
          assertEquals(lastRound, readAll(copy));
          assertTrue(first.refused(command("")).contains("has taken over"));
          assertReadOnly(inUse);
          assertEquals(state, readAll(inUse));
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
        default -> {
          int member = random.nextInt(state.size());
          write(inUse, members().get(member), step);
          state.set(member, step);
        }
      }
    }
  }

  private static boolean isKept(Site site, String name, int value) throws IOException {
    boolean directory = name.startsWith("/");
    Replica replica =
        directory
            ? new DirectoryReplica(site.fs, RealWorld.INSTANCE, name, _ -> {})
            : site.volumes.replica(VolumeName.parse(name), _ -> {});
    for (Replica.Point each : replica.snapshots()) {
      if (each.name().startsWith(Restorer.SAFETY_PREFIX)
          && read(site, name + (directory ? "/.snapshots/" : "@") + each.name()) == value) {
        return true;
      }
    }
    return false;
  }

  @Test
  void drillHasWritableClonesWhileRoundsGoOn() throws IOException {
    second.run("replication drill " + job);
    writeAll(first, 2);
    replicate("");
    for (String clone : List.of("drill-" + job + "." + disk, "/drill-" + job + files)) {
      assertEquals(1, read(second, clone));
      write(second, clone, 3);
    }
    assertEquals(List.of(2, 2, 2), readAll(second));
    second.run("replication drill " + job + " --end");
    assertEquals(List.of(), second.volumes.names("drill-"));
  }
}
