package dev.ashlar.cluster;

import static dev.ashlar.cluster.StoreFixture.BLOCK;
import static dev.ashlar.cluster.StoreFixture.MEMORY;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.Sizes;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.StoreRow;
import dev.ashlar.protocol.message.VolumeLabel;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeSnapshotRow;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.conversion.Conversion;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.lifecycle.Drafts;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.replica.VolumeReplica;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Gives rows to the volumes that 0.7.0 has stored. */
@Tag("extended")
final class RowConversionTest {
  @TempDir Path dir;
  private final Map<String, int[]> states = VolumeSite.storedStates();

  /** Adds what the stored cluster lacks, and upgrades it. */
  private VolumeSite upgradedSite(String name) throws IOException {
    VolumeSite site = VolumeSite.atLevel7(dir.resolve(name), false);
    int[] plain = new int[16];
    site.volumes.create(VolumeRef.parse("plain"), 16L * BLOCK, "");
    site.overwrite("plain", plain, 0, 4, 7);
    site.run("volume snapshot plain@new");
    site.run("volume snapshot clone@new");
    states.putAll(
        Map.of(
            "plain", plain, "plain@new", plain.clone(), "clone@new", states.get("clone").clone()));
    site.upgrade();
    return site;
  }

  @Test
  void interruptedConversionEndsWithTheSameRowsAndContent() throws IOException {
    List<String> expected;
    try (VolumeSite site = upgradedSite("undisturbed")) {
      assertEquals(1, site.convert(Integer.MAX_VALUE, () -> {}));
      expected = site.rows();
    }
    assertTrue(
        expected.containsAll(List.of("strays 0", "LIVE clone comes from LIVE vm@s3")),
        expected::toString);
    for (String owner : List.of("vm", "clone")) {
      assertTrue(
          expected.stream().anyMatch(line -> line.matches(".*-lane-.* of LIVE " + owner + " ")),
          expected::toString);
    }

    try (VolumeSite site = upgradedSite("interrupted")) {
      Replica copy = new VolumeReplica(site.volumes, VolumeRef.parse("copy"), _ -> {});
      Replica.Point round = copy.snapshots().getLast();
      long received = site.volumes.identity(VolumeRef.parse("copy@" + round.name()));
      String receivedAt =
          new String(site.fs.getxattr(received, "system.volume.received-at"), UTF_8);
      assertTrue(site.convert(1, () -> site.verify(states)) > 5);
      assertEquals(
          new Replica.Point(round.name(), round.guid(), Long.parseLong(receivedAt)),
          copy.snapshots().getLast());
      assertEquals(expected, site.rows());

      site.settle();
      site.overwrite("vm", states.get("vm"), 9, 3, 5_000);
      String said = site.run("replicate --volume=vm --as=copy --to=" + site.cluster.address());
      assertTrue(said.contains("(" + Sizes.human(3 * BLOCK) + " of data)"), said);
      states.put("copy", states.get("vm").clone());
      site.settle();
      site.verify(states);
    }
  }

  @Test
  void storeWaitsForASnapshotThatTheJobHasNotListed() throws IOException {
    try (VolumeSite site = VolumeSite.atLevel7(dir, false);
        InterceptedClient client = new InterceptedClient(ClientConfig.of(site.cluster.address()))) {
      site.upgrade();
      client.once(
          StoreCommand.AdoptVolume.class,
          (_, forward) -> {
            assertDoesNotThrow(() -> site.volumes.snapshot(VolumeRef.parse("clone@late")));
            return forward.get();
          });
      Catalog own = new Catalog(client.files(), RealWorld.INSTANCE);
      Conversion job = new Conversion(own);
      long late = 0;
      while (job.round(own.rows().directory(), own.stores())) {
        late = site.volumes.identity(VolumeRef.parse("clone@late"));
        long store = LogHead.read(own.access(VolumeRef.parse("clone@late"), late)).base().store();
        assertEquals(
            own.row(late).isPresent(), own.store(store).row().state() == StoreRow.State.READY);
      }
      assertTrue(own.row(late).isPresent());
    }
  }

  @Test
  void cloneWithADamagedFooterKeepsItsStore() throws IOException {
    try (VolumeSite site = VolumeSite.atLevel7(dir, false)) {
      site.run("volume rm clone@c1");
      site.run("volume rm clone@c2");
      long log = site.volumes.identity(VolumeRef.parse("clone"));
      FileHandle file = site.fs.open(log, OpenMode.WRITE);
      site.fs.write(file, file.size(), ByteBuffer.allocate(BLOCK));
      site.fs.release(file);
      site.upgrade();

      var _ = site.convert(Integer.MAX_VALUE, () -> {});
      LogState content = site.catalog.row(log).orElseThrow().row().content();
      assertTrue(site.catalog.store(content.base().store()).hasUnknownBase());
    }
  }

  @Test
  void labelsThatLimitedCredentialsHaveWrittenGiveNoAccess() throws IOException {
    try (VolumeSite site = VolumeSite.atLevel7(dir, true);
        AshlarFileSystem guest =
            site.cluster.connect(
                site.cluster.issue(
                    PeerIdentity.of("guest", IdentityRole.CLIENT).withVolume("evil")))) {
      VolumeRef victim = VolumeRef.parse("vm@s1");
      LogBase base =
          LogHead.read(site.catalog.access(victim, site.volumes.identity(victim))).base();
      LogState content =
          LogState.over(
              base.toRow(), (long) FixtureVolumes.BLOCKS * BLOCK, IntStream.range(0, 8).toArray());
      VolumeLabel ofVolume =
          new VolumeLabel(
              VolumeRow.of(
                  1,
                  "evil",
                  VolumeRow.State.LIVE,
                  1,
                  content,
                  new VolumeRow.Settings("", false, 0),
                  null),
              null,
              null);
      VolumeLabel ofSnapshot =
          new VolumeLabel(null, new VolumeSnapshotRow(2, 1, "locked", content, false, null), null);
      Map<String, VolumeLabel> labels =
          Map.of("evil", ofVolume, "evil@locked", ofSnapshot, "evil@receive-in-progress", ofVolume);
      long directory = site.catalog.directory();
      for (Map.Entry<String, VolumeLabel> file : labels.entrySet()) {
        guest.setxattr(
            guest.mknod(directory, file.getKey(), 0600, "").inode(),
            VolumeLabel.ATTRIBUTE,
            RecordCodec.encode(file.getValue()),
            false,
            false);
      }
      guest.snapshots().lock(directory, "evil@locked", Duration.ofHours(1));
      site.upgrade();

      // No file can bring its label along once the job has looked at a name.
      AshlarException refusal =
          assertThrows(
              AshlarException.class,
              () ->
                  guest.rename(
                      directory, "evil@receive-in-progress", directory, "evil", false, false));
      assertEquals(ErrorCode.PERMISSION, refusal.code());

      // A gateway without limits would read whatever a label names.
      Calls.Action<IOException> requireNoAccess =
          () -> {
            for (String name : labels.keySet()) {
              for (AshlarFileSystem reader : List.of(guest, site.fs)) {
                VolumeService volumes =
                    new VolumeService(reader, RealWorld.INSTANCE, "reader", Duration.ofSeconds(30));
                assertThrows(
                    AshlarException.class,
                    () -> {
                      try (AttachedVolume volume =
                          volumes.attachReadOnly(VolumeRef.parse(name), MEMORY)) {
                        volume.read(0, ByteBuffer.allocate(BLOCK));
                      }
                    },
                    name);
              }
            }
          };
      var _ = site.convert(1, requireNoAccess);

      assertEquals(2, site.catalog.store(base.store()).members().length);

      // A new transfer still replaces the unfinished one.
      Drafts drafts =
          new VolumeService(guest, RealWorld.INSTANCE, "guest", Duration.ofSeconds(30)).drafts();
      drafts.blank(drafts.spec(VolumeRef.parse("evil"), ""), true).discard();
      site.verify(states);
    }
  }
}
