package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.AccessKey;
import dev.ashlar.protocol.message.KeyLimits;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.volume.catalog.VolumeRef;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CancellationException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A job for several directories and volumes, between two sites. */
@Tag("extended")
class SiteJobTest extends SiteJobs {
  @Test
  void plannedSwitchLosesNothingAndNewVolumesReturn() throws IOException {
    assertReadOnly(second);
    writeAll(first, 2);
    replicate("--switch");
    assertEquals(List.of(2, 2, 2), readAll(second));
    assertReadOnly(first);
    writeAll(second, 3);
    String added = job + "-new";
    second.volumes.create(VolumeRef.parse(added), 1 << 20, "");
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
    awaitHealth(first, "SOURCE_DEMOTED");
    replicate("--back");
    assertEquals(List.of(3, 1, 1), readAll(first));
    VolumeRef kept = first.volumes.names(other + "@before-restore-").getFirst();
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
    List<VolumeRef> before = second.volumes.names(job + "-");
    var _ = dyingAt(0).round(false, false);
    assertEquals(before, second.volumes.names(job + "-"));

    first.run("volume rm " + other);
    assertTrue(replicate("").contains(other + " has left the job"));
    assertEquals(1, read(second, other));
    assertTrue(second.refused("volume rm " + other).contains("read-only copy"));
    first.volumes.create(VolumeRef.parse(other), 1 << 20, "");
    write(first, other, 2);
    replicate("");
    assertEquals(2, read(second, other));
  }

  @Test
  @Tag("slow")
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

  @Test
  @Tag("slow")
  void interruptedExpiryLeavesNoWritableVolume() throws IOException {
    first.run("volume rm " + other);
    replicate("");
    backdateDeparture(Duration.ofDays(30));
    second.volumes.removeCopy(VolumeRef.parse(other)); // the job dies before it updates its record
    assertEquals(List.of(), second.volumes.names(other));
    assertTrue(
        second.fs.snapshots().replicas(0, "").stream()
            .noneMatch(state -> state.volume().equals(other)));
    replicate("");
    assertEquals(List.of(), second.volumes.names(other));
  }

  @Test
  @Tag("slow")
  void copyWithALongNameFromAnIncompleteRoundLeavesTheJob() throws IOException {
    String name = job + "-0" + "n".repeat(90);
    first.volumes.create(VolumeRef.parse(name), 1 << 20, "");
    write(first, name, 2);
    write(first, disk, 2);
    assertThrows(CancellationException.class, () -> dyingAt(2).round(false, true));
    assertEquals(2, read(second, name));
    first.run("volume rm " + name + " --discard");
    assertTrue(replicate("").contains(name + " has left the job"));
  }

  @Test
  void copiesOfVolumesThatTheScopeLeavesOutNeverExpire() throws IOException {
    replicate(files);
    backdateDeparture(Duration.ofDays(30));
    replicate("");
    assertEquals(List.of(1, 1, 1), readAll(second));
  }

  /** Makes the second site believe that its volumes have left the job so much earlier. */
  private void backdateDeparture(Duration age) throws AshlarException {
    SiteJob stored = access(second, _ -> {}).find(job).orElseThrow();
    List<SiteJob.Member> members =
        stored.members().stream()
            .map(m -> m.removed() ? m.leftAt(m.leftMs() - age.toMillis()) : m)
            .toList();
    var _ =
        second
            .fs
            .internal()
            .commandChannel()
            .submit(
                new TreeCommand.PutSiteJob(stored.withRound(stored.takenMs(), members)),
                MasterReply.Done.class);
  }

  @Test
  @Tag("slow")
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
      KeyLimits limits = new KeyLimits("anna/", true, 0, "", false);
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
    // The first is what a drill of the job JOB.eu would make.
    List<VolumeRef> foreign =
        List.of(
            VolumeRef.parse("drill-" + job + ".eu." + disk),
            VolumeRef.parse("drill-" + job + ".own"));
    second.volumes.cloneSnapshot(
        second.volumes.names(disk + "@replica-").getLast(), foreign.getFirst());
    second.volumes.create(foreign.getLast(), 1 << 20, "");
    second.run("replication drill " + job + " --end");
    assertEquals(foreign, second.volumes.names("drill-"));

    second.fs.mkdirs("/drill-" + job, 0755);
    write(second, "/drill-" + job, 4);
    assertTrue(second.refused("replication drill " + job + " --end").contains("left alone"));
    assertEquals(4, read(second, "/drill-" + job));
  }
}
