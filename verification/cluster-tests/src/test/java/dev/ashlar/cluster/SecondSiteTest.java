package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.Ports;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Replication of live databases and file systems between two clusters, while processes are killed.
 */
@Tag("slow")
class SecondSiteTest {
  private static LocalCluster first;
  private static LocalCluster second;
  private VolumeRig rig;

  @BeforeAll
  static void startClusters() throws IOException {
    VolumeRig.require(
        "root, FUSE, loop devices, e2fsprogs, sqlite3 and libnbd-bin",
        "[ $UID = 0 -a -w /dev/fuse ] && losetup -f && type mkfs.ext4 sqlite3 nbdinfo");
    first = LocalCluster.start(1, 3, "rs-2-1");
    second = LocalCluster.start(1, 3, "rs-2-1");
  }

  @AfterAll
  static void stopClusters() throws IOException {
    try (var _ = first;
        var _ = second) {
      if (second != null) {
        first.mustHaveMetNoBug();
        second.mustHaveMetNoBug();
      }
    }
  }

  @BeforeEach
  void createRig(@TempDir Path dir) throws IOException {
    rig = VolumeShell.rig(first, dir);
    rig.sh("mkdir here there");
  }

  @AfterEach
  void unmount() {
    rig.sh(
        """
        touch stop; umount -cfl $PWD/here $PWD/there || true
        if ./ashlar volume mapped | grep '^disk '; then ./ashlar volume unmap --force disk; fi
        """);
    rig.close();
  }

  /** Replicates under load, and kills the command and then a master and a server on each side. */
  private void replicateWithKills(String source, VolumeRig.Job load) throws IOException {
    String command = "./ashlar replicate " + source + " --to " + second.address();
    VolumeRig.Job job = rig.background("exec " + command + " --every 1s --keep 50");
    awaitRounds(job, 2);
    job.signal("KILL");
    job.awaitExit();
    int port = Ports.free();
    job = rig.background("exec " + command + " --every 1s --keep 50 --http 127.0.0.1:" + port);
    for (LocalCluster cluster : List.of(second, first)) {
      awaitRounds(job, 1);
      cluster.kill("master-1");
      cluster.kill("server-1");
      cluster.up();
    }
    awaitRounds(job, 2);
    try (InputStream metrics =
        URI.create("http://127.0.0.1:" + port + "/metrics").toURL().openStream()) {
      assertTrue(
          new String(metrics.readAllBytes(), StandardCharsets.UTF_8)
              .contains("ashlar_replication_snapshot_timestamp_seconds{"));
    }
    Await.until(
        "the source lists the job",
        VolumeRig.LIMIT,
        () -> first.run("jobs").out().contains(" to " + second.address()));
    job.signal("TERM");
    job.awaitExit();
    rig.sh("touch stop");
    load.mustSucceed();
    rig.sh(command + " --keep 50");
  }

  private static void awaitRounds(VolumeRig.Job job, int more) throws IOException {
    long wanted = rounds(job) + more;
    Await.until(
        "round " + wanted + " in " + job.log(),
        VolumeRig.LIMIT,
        () -> {
          assertTrue(job.process().isAlive(), job.output());
          return rounds(job) >= wanted;
        });
  }

  private static long rounds(VolumeRig.Job job) throws IOException {
    return job.output().lines().filter(line -> line.startsWith("Replicated")).count();
  }

  @Test
  void everySnapshotOfSqliteIsConsistentAndTheCopyFailsOverAndBack() throws IOException {
    rig.sh(
        """
        ./ashlar mkdir /db; ./ashlar mount here --path /db
        sqlite3 here/db 'create table t(n integer primary key, filler); create table total(n); insert into total values(0)'
        """);
    VolumeRig.Job load =
        rig.background(
            """
            until [ -e stop ]; do
              sqlite3 here/db 'begin; insert into t(filler) values(randomblob(9000)); update total set n = n + 1; commit'
              echo committed
            done
            """);
    replicateWithKills("/db", load);
    String there = " --cluster " + second.address();
    List<String> checks =
        rig.sh(
                "./ashlar mount there --path /db"
                    + there
                    + """

                    for snapshot in there/.snapshots/* there; do
                      rm -rf copy; cp -r $snapshot copy
                      sqlite3 copy/db 'pragma integrity_check; select count(*) = (select n from total) from t'
                    done
                    """)
            .lines()
            .filter(line -> !line.contains("pid"))
            .toList();
    assertEquals(Set.of("ok", "1"), Set.copyOf(checks));
    assertTrue(checks.size() >= 12, checks::toString);
    assertEquals(
        load.output().lines().count() + "\n", rig.sh("sqlite3 there/db 'select n from total'"));

    rig.mustFail("sqlite3 there/db 'update total set n = -1'", "readonly");
    rig.sh("./ashlar promote /db" + there);
    rig.sh("sqlite3 there/db 'update total set n = -1'; echo stray >here/stray");
    String back = "./ashlar replicate /db --to " + first.address() + there;
    rig.mustFail(back, "--force");
    assertEquals(
        "db\n-1\n",
        rig.sh(back + " --force >&2; ./ashlar ls /db; sqlite3 here/db 'select n from total'"));
    rig.sh("./ashlar promote /db; ./ashlar replicate /db --to " + second.address());
  }

  @Test
  void everySnapshotOfExt4IsConsistent() throws IOException {
    rig.volume("create disk 64m");
    rig.sh(
        "device=$(./ashlar volume map --driver loop disk); mkfs.ext4 -q $device; mount -o errors=remount-ro,discard $device here");
    VolumeRig.Job load =
        rig.background(
            """
            i=0; until [ -e stop ]; do
              seq $((++i)) 20000 >here/next; sync here/next; mv here/next here/$((i % 20)); sync here
            done
            echo $i >count
            """);
    replicateWithKills("--volume disk", load);
    rig.sh(
        """
        there() { ./ashlar volume "$@" --cluster %s; }
        snapshots=$(there info disk --json | grep -o 'replica-[-.0-9a-f]*')
        [ $(wc -w <<<$snapshots) -ge 6 ]
        for snapshot in $snapshots; do
          rm -f copy; there export disk@$snapshot copy
          e2fsck -p -E journal_only copy; e2fsck -fn copy
        done
        i=$(cat count); debugfs -R "cat $((i %% 20))" copy | cmp - <(seq $i 20000)
        """
            .formatted(second.address()));
  }

  @Test
  void anNbdClientReadsTheChangesAsADirtyBitmap() throws IOException {
    rig.volume("create tracked 8m");
    rig.gateway("nbd");
    rig.sh("qemu-io -f raw -c 'write 0 2M' $(uri nbd tracked)");
    rig.volume("snapshot tracked@a");
    rig.sh("qemu-io -f raw -c 'write 4M 8k' -c 'discard 1M 4k' $(uri nbd tracked)");
    rig.volume("snapshot tracked@b");
    assertEquals(
        "1048576\t4096\tzero\n4194304\t8192\tdata\n", rig.volume("diff tracked@a tracked@b"));
    assertEquals(
        "1048576 4096\n4194304 8192\n",
        rig.sh(
            "nbdinfo --map=qemu:dirty-bitmap:a $(uri nbd tracked@b) | awk '$3 == 1 { print $1, $2 }'"));
    rig.sh("nbdinfo $(uri nbd tracked@b) | grep qemu:dirty-bitmap:a");
    rig.mustFail("nbdinfo --map=qemu:dirty-bitmap:missing $(uri nbd tracked@b)", "context");
    rig.sh(
        "./ashlar snapshot create /.volumes@all; nbdcopy $(uri nbd tracked@all) - | cmp - <(nbdcopy $(uri nbd tracked@b) -)");
  }
}
