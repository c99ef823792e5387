package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.VolumeGuard;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.attachment.Leases;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lease.Holder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Renaming volumes, and keeping file commands and mounts away from them. */
@Tag("extended")
class VolumeNamesTest {
  private static LocalCluster cluster;
  private VolumeRig rig;

  @BeforeAll
  static void startCluster() throws IOException {
    VolumeRig.requireClients();
    cluster = LocalCluster.embedded(3, "rs-2-1");
  }

  @AfterAll
  static void stopCluster() throws IOException {
    if (cluster != null) {
      cluster.close();
    }
  }

  @BeforeEach
  void createImage(@TempDir Path dir) throws IOException {
    rig = VolumeShell.rig(cluster, dir);
    rig.sh("seq 100000 > image; truncate -s 1M image");
  }

  @AfterEach
  void stopProcesses() {
    rig.close();
  }

  private void assertIntact(String... names) {
    for (String name : names) {
      rig.volume("export " + name + " ./copy");
      rig.sh("cmp image copy");
    }
  }

  /** Connects a client that does not write. */
  private VolumeRig.Job connect(String volume) throws IOException {
    rig.gateway("a");
    VolumeRig.Job client = rig.background("exec qemu-io -f raw $(uri a " + volume + ")");
    client.type("read 0 512", "read 512");
    return client;
  }

  @Test
  void fileCommandsSpareSnapshotsAndAttachedVolumes() throws IOException {
    for (String name : List.of("a-idle", "live", "saved")) {
      rig.volume("import ./image " + name);
    }
    rig.volume("snapshot saved@s");
    rig.sh("mkdir -p tree/.volumes; cp image tree/.volumes/saved@s; ln -s .volumes tree/link");
    run("put -r ./tree/link ./image /").mustSucceed();
    VolumeRig.Job client = connect("live");
    for (String command :
        List.of(
            "rm -f /link/live",
            "mv /.volumes/live /x",
            "mv /image /.volumes/live",
            "put - /.volumes/live")) {
      assertRefused(command, "ashlar volume rm live");
    }
    for (String command :
        List.of(
            "rm /link/../.volumes/saved@s",
            "put ./image /link/saved@s",
            "cp /image /.volumes/saved@s",
            "put -r ./tree/.volumes /")) {
      assertRefused(command, "ashlar volume rm saved@s");
    }
    assertRefused("put ./image /.volumes/a-idle", "ashlar volume rm a-idle");
    assertRefused("rm -r /.volumes", "ashlar volume rm");
    assertRefused("mv /.volumes /old", "ashlar volume rm");
    assertRefused("rm /.volumes/saved", "has snapshots");
    assertIntact("a-idle", "live", "saved", "saved@s");
    client.type("write -f 0 1024", "wrote 1024");
    Path copy = Path.of(rig.sh("pwd").strip(), "backup");
    for (String backup :
        List.of(
            "cp /.volumes/saved@s /backup",
            "get /.volumes/saved " + copy,
            "get /.volumes/saved -",
            "cat /.volumes/saved",
            "get -r /.volumes " + copy,
            "get -r / " + copy,
            "sync :/ " + copy)) {
      Shell.Result refused = run(backup);
      assertEquals(1, refused.exit(), backup);
      assertTrue(refused.err().contains("'ashlar volume export'"), refused.err());
    }
    assertFalse(Files.exists(copy.resolve(".volumes")));
    run("sync :/ " + copy + " --exclude /.volumes").mustSucceed();
    run("rm --yes /.volumes/a-idle").mustSucceed();
    rig.volumeFails("info a-idle", 1, "does not exist");
  }

  @Test
  void aVolumeThatOnlyTheCleanerHoldsIsNotCalledAttached() throws IOException {
    rig.volume("create cleaned 1m");
    try (AshlarFileSystem fs = cluster.connect()) {
      VolumeRef name = new VolumeRef("cleaned", "");
      Catalog catalog = new Catalog(fs, RealWorld.INSTANCE);
      VolumeGuard guard = new VolumeGuard(fs);
      try (var _ = StoreFixture.leaseLog(fs, name)) {
        assertThrows(
            AshlarException.class, () -> guard.checkUnused(catalog.directory(), "cleaned"));
      }
      try (var _ =
          new Leases(new Holder(catalog, "test"))
              .tryClean(name, catalog.get(name).inode())
              .orElseThrow()) {
        guard.checkUnused(catalog.directory(), "cleaned");
      }
    }
    rig.volume("rm cleaned");
  }

  @Test
  void fileCommandsNameTheVolumeOfAnInternalFile() throws IOException {
    rig.volume("import ./image stored");
    rig.volume("snapshot stored@s");
    rig.volume("clone stored@s offspring");
    assertRefused("rm --yes /.volumes/offspring", "is a clone");
    assertRefused("cp /.volumes/stored /.volumes/twin", "ashlar volume snapshot");
    run("cp /.volumes/stored@s /.volumes/twin").mustSucceed();

    String index;
    String removed;
    try (AshlarFileSystem fs = cluster.connect()) {
      Catalog catalog = new Catalog(fs, RealWorld.INSTANCE);
      VolumeRow row =
          catalog.row(catalog.get(new VolumeRef("stored", "")).inode()).orElseThrow().row();
      index = StoreFixture.pathOf(catalog.store(row.content().newest().store()).files().getFirst());
      removed = "/.volumes/.volume-" + row.id();
    }
    for (String command : List.of("rm --yes %s", "mv %s /x", "put ./image %s")) {
      assertRefused(command.formatted(index), "snapshots of volume stored");
    }
    assertRefused("cp " + index + " /.volumes/x", "internal file");
    assertRefused("cat " + index, "'ashlar volume export'");

    rig.volume("rm stored --with-snapshots");
    assertRefused("mv " + removed + "@s /x", "removed volume stored");
    String remedy =
        run("rm --yes " + removed).err().replaceFirst("(?s).*'ashlar volume (rm [^']*)'.*", "$1");
    rig.volume(remedy);
    assertFalse(rig.volume("list --removed").contains("stored"));
    assertIntact("offspring", "twin");
  }

  private Shell.Result run(String command) {
    return rig.tryCommand(command, new byte[0]);
  }

  private void assertRefused(String command, String remedy) {
    Shell.Result result = run(command);
    assertTrue(result.exit() != 0 && result.err().contains(remedy), result::toString);
  }

  @Test
  void mountsSpareVolumesAndSnapshots() throws IOException {
    VolumeRig.require("root and FUSE", "[ $(id -u) = 0 -a -w /dev/fuse ]");
    rig.sh("mkdir mnt; ./ashlar mount mnt");
    try {
      rig.sh("touch mnt/other");
      rig.volume("import ./image used");
      rig.volume("import ./image free");
      rig.volume("snapshot used@s");
      connect("used");
      for (String file : List.of("used", "used@s", "free")) {
        for (String command :
            List.of(
                "rm $f",
                "mv $f mnt/x",
                "mv mnt/other $f",
                "truncate -s 0 $f",
                ": >> $f",
                "ls -l mnt/.volumes || true; : > $f", // the job may remove a listed file
                "ln $f mnt/y",
                "python3 -c \"import os; os.truncate('$f', 0)\"")) {
          rig.mustFail("f=mnt/.volumes/" + file + "; " + command, "Device or resource busy");
        }
      }
      rig.mustFail("mv mnt/.volumes mnt/old", "Device or resource busy");
      rig.sh(
          "cat mnt/.volumes/used@s > /dev/null; grep 'ashlar volume rm used@s' .local/state/ashlar/*");
      assertIntact("used", "used@s", "free");
    } finally {
      rig.sh("./ashlar umount --force mnt");
    }
  }

  @Test
  void renameMovesSnapshotsAndOrigins() throws IOException {
    rig.volume("import ./image old");
    rig.volume("snapshot old@s");
    rig.volume("clone old@s child");
    rig.volumeFails("rename old child", 1, "already exists");
    rig.volumeFails("rename old old", 1, "already has that name");
    rig.volumeFails("rename missing new", 1, "does not exist");
    rig.volumeFails("rename old@s new", 2, "without '@'");
    VolumeRig.Job client = connect("old");
    rig.volumeFails("rename old new", 1, "disconnect its clients");
    client.mustSucceed();
    rig.volume("rename old new");
    assertIntact("new", "new@s");
    assertTrue(rig.volume("info child").contains("new@s"));
    rig.volumeFails("info old@s", 1, "does not exist");
  }
}
