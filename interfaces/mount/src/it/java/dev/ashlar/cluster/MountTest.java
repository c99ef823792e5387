package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.SourceTree;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Real programs on real mounts. The mounts {@code a} and {@code b} are shared; {@code c} is each
 * test's own.
 */
@Tag("extended")
class MountTest {
  private static LocalCluster cluster;
  private static VolumeRig rig;
  private static Path dir;
  private static boolean rootQuotaRemoved;

  @BeforeAll
  static void start() throws IOException {
    VolumeRig.require(
        "root, FUSE, fio, git, rsync, sqlite3, attr, python3 and postgresql",
        "[ $UID = 0 -a -w /dev/fuse ] && type fio git rsync sqlite3 setfattr /usr/bin/python3 pg_lsclusters");
    cluster = LocalCluster.start(1, 4, "rs-2-2");
    dir = Files.createTempDirectory("ashlar-mounts");
    rig = new VolumeRig(cluster, dir);
    rig.sh("chmod 755 .; mkdir a b c");
    mount("a");
    mount("b");
  }

  @AfterEach
  void unmountOwn() {
    rig.attempt("umount -cfl $PWD/c");
    if (rootQuotaRemoved) {
      cluster.up(List.of("--busy"));
      rootQuotaRemoved = false;
    }
  }

  @AfterAll
  static void stop() throws IOException {
    if (rig == null) {
      return;
    }
    try (var _ = cluster;
        var _ = rig) {
      rig.attempt("umount -cfl $PWD/a $PWD/b");
      assertEquals("", rig.attempt("grep -A20 -E 'SEVERE|ERROR|kernel refused' [abc].log").out());
    }
    LocalCluster.deleteTree(dir);
  }

  private static Shell.Result tryMount(String name, String... options) {
    if (List.of(options).contains("--writeback")) {
      cluster.run("quota", "rm", "/").mustSucceed(); // nothing is delegated below a quota
      rootQuotaRemoved = true;
    }
    Stream<String> command =
        Stream.of("mount", dir.resolve(name).toString(), "--log=" + dir.resolve(name + ".log"));
    return cluster.run(Stream.concat(command, Stream.of(options)).toArray(String[]::new));
  }

  private static ProcessHandle mount(String name, String... options) {
    String pid =
        tryMount(name, options).mustSucceed().out().replaceAll("(?s).*\\(pid (\\d+).*", "$1");
    return ProcessHandle.of(Long.parseLong(pid)).orElseThrow();
  }

  private static Shell.Result umount(String... options) {
    List<String> command = Shell.command("umount", dir.resolve("c").toString());
    command.addAll(List.of(options));
    return Shell.run(VolumeRig.LIMIT, command);
  }

  private static void assertFails(Shell.Result result, String message) {
    assertTrue(result.exit() != 0 && result.err().contains(message), result.toString());
  }

  @Test
  void writeBackIsDurableAfterFsyncAndUnmount() throws IOException {
    ProcessHandle process = mount("c", "--writeback");
    rig.sh(
        "mkdir -p c/synced/sub; for i in $(seq 200); do echo $i >c/synced/sub/$i; done; mv c/synced/sub c/synced/moved; sync c/synced");
    rig.sh("mv c/synced c/returned; mkdir c/unmounted; echo text >c/unmounted/file");
    umount().mustSucceed();
    process.destroyForcibly();
    assertEquals("200\ntext\n", rig.sh("cat b/returned/moved/200 b/unmounted/file"));
  }

  @Test
  void remountChangesTheKernelsFlags() throws IOException {
    mount("c");
    String remount = SourceTree.ROOT.resolve("bin/mount.ashlar") + " masters:1:/ c -o remount,";
    rig.sh(remount + "ro");
    rig.mustFail("touch c/remounted", "Read-only file system");
    rig.sh(remount + "rw; touch c/remounted; findmnt -no options c | grep -q nosuid");
  }

  @Test
  void devicesWorkIfFstabOrTheOptionsAllowThem() {
    mount("c");
    String remount =
        SourceTree.ROOT.resolve("bin/mount.ashlar") + " masters:1:/ $PWD/c -o remount,rw";
    rig.sh("mknod c/null c 1 3; echo masters:1:/ $PWD/c ashlar _netdev,dev 0 0 >fstab");
    rig.sh("LIBMOUNT_FSTAB=fstab " + remount + "; echo >c/null");
    rig.mustFail(remount + "; echo >c/null", "Permission denied");
    rig.sh(remount + ",allow_dev; echo >c/null");
  }

  @Test
  void snapshotsAreHiddenAndReadOnly() {
    rig.sh(
        "mkdir -p a/kept/sub; seq 50000 >a/kept/sub/file; ln -s sub/file a/kept/link; cp -a a/kept original");
    cluster.run("snapshot", "create", "/kept@s").mustSucceed();
    assertEquals(".\n..\n", rig.sh("rm -r a/kept/*; ls -a b/kept"));
    rig.mustFail("touch b/kept/.snapshots/s/new", "Read-only file system");
    rig.mustFail("echo x >>b/kept/.snapshots/s/sub/file", "Read-only file system");
    rig.sh("cd b/kept/.snapshots/s/sub; [ $(pwd -P) = $PWD ]; flock -s file true");
    rig.sh("cp -a b/kept/.snapshots/s/. b/kept/; diff -r original a/kept");
    cluster.run("snapshot", "rm", "/kept@s").mustSucceed();
    rig.mustFail("cat b/kept/.snapshots/s/sub/file", "No such file");
  }

  @Test
  void aQuotaShowsInDfAndStopsAWriter() {
    rig.sh("mkdir a/limited");
    cluster.run("quota", "set", "/limited", "--bytes", "4m", "--files", "3").mustSucceed();
    rig.sh("head -c 1M /dev/urandom >a/limited/small");
    assertEquals(
        "4096 3072 3 2\n",
        rig.sh("echo $(df --output=size,avail,itotal,iavail b/limited/small | tail -n 1)"));
    rig.mustFail(
        "dd if=/dev/zero of=a/limited/large bs=1M count=2000 conv=fsync", "Disk quota exceeded");
    rig.sh("rm a/limited/large; cp a/limited/small a/limited/second; mkdir a/limited/third");
    rig.mustFail("touch b/limited/fourth", "Disk quota exceeded");
  }

  @Test
  void readOnlySubtreeAndRefusals() throws IOException {
    rig.sh("mkdir a/sub; echo text >a/sub/file");
    assertFails(tryMount("c", "--path=/sub/file"), "not a directory");
    assertFails(tryMount("a", "--foreground"), "already mounted");
    assertFails(umount(), "not an Ashlar mount");
    ProcessHandle process = mount("c", "--path=/sub", "--read-only");
    assertEquals("text\n", rig.sh("cat c/*"));
    rig.mustFail("touch c/new", "Read-only file system");
    cluster.signal("master-1", "STOP");
    try {
      umount().mustSucceed();
    } finally {
      cluster.signal("master-1", "CONT");
    }
    Await.until("the mount's process ends", VolumeRig.LIMIT, () -> !process.isAlive());
  }

  @Test
  @Tag("slow")
  void fioVerifies() {
    rig.sh(
        """
        for engine in psync mmap 'libaio --direct=1 --iodepth=8'; do
          job="--name=${engine%% *} --ioengine=$engine --size=8m --rw=randwrite --bsrange=4k-256k --verify=crc32c"
          fio $job --directory=a --end_fsync=1
          fio $job --directory=b --verify_only
        done
        """);
  }

  @Test
  @Tag("slow")
  void gitClonesAndChecks() {
    assertEquals(
        "",
        rig.sh(
            """
            git init -q origin
            for i in $(seq 30); do seq $((i * 500)) >origin/$i; done
            git -C origin add .
            git -C origin -c user.name=test -c user.email=test@example.org commit -qm files
            git clone -q --no-local origin a/clone
            git -C b/clone fsck --full --strict
            git -C b/clone status --porcelain
            diff -r -x .git origin b/clone
            """));
  }

  @Test
  void rsyncPreservesEverything() {
    assertEquals(
        "",
        rig.sh(
            """
            mkdir -p tree/sub/empty
            (cd tree
             seq 300000 >large; echo x >'sub/ü ñ'; ln large sub/hard; ln -s ../large sub/soft
             mkfifo fifo; mknod null c 1 3; chown -h 12:34 large sub/soft; chmod 4751 large
             setfattr -n user.color -v blue large sub; find . -exec touch -hd @1000000000.123456789 {} +)
            rsync -aHX tree a/
            rsync -aHX --checksum --delete --dry-run --itemize-changes tree b/
            list() { find $1 -printf '%P %M %U %G %T@ %l\\n' | sort; }
            diff <(list tree) <(list b/tree)
            """));
  }

  @Test
  void sqliteIsWrittenFromTwoMounts() {
    assertEquals(
        "ok\n30|30\n",
        rig.sh(
            """
            sqlite3 a/db 'create table t(n, filler)'
            insert() {
              for i in $(seq 15); do
                echo 'begin immediate; insert into t select count(*), zeroblob(3000) from t; commit;'
              done | sqlite3 -bail -cmd '.timeout 100000' $1/db
            }
            insert a & insert b
            wait $!
            sqlite3 b/db 'pragma integrity_check; select count(*), count(distinct n) from t'
            """));
  }

  @Test
  void callsFailOrAreInterruptedDuringAnOutageAndWorkAfterIt() throws IOException {
    mount("c", "--io-timeout=3s");
    VolumeRig.Job writer =
        rig.background(
            """
            exec /usr/bin/python3 -uc '
            import os
            fd = os.open("c/outage", os.O_WRONLY | os.O_CREAT)
            os.write(fd, b"before ")
            input("opened")
            try:
                os.write(fd, b"during")
                os.fsync(fd)
            except OSError as e:
                input(e.strerror)
            os.pwrite(fd, b"after it", 7)
            os.fsync(fd)
            input("synced")'
            """);
    writer.awaitOutput("opened");
    cluster.signal("master-1", "STOP");
    try {
      assertEquals(124, rig.attempt("timeout -k 30 0.2 stat a/absent").exit());
      writer.type("", "Input/output error");
    } finally {
      cluster.signal("master-1", "CONT");
    }
    writer.type("", "synced");
    assertEquals("before after it", rig.sh("cat b/outage"));
    assertFails(umount(), "--force");
    cluster.signal("master-1", "STOP");
    try {
      umount("--force").mustSucceed();
    } finally {
      cluster.signal("master-1", "CONT");
    }
    assertEquals("", rig.sh("ls c"));
  }

  @Test
  @Tag("slow")
  void waitingMountAppearsWhenTheMasterAnswers() {
    assertFails(tryMount("c", "--wait", "--path=/missing"), "missing");
    cluster.signal("master-1", "STOP");
    try {
      String said = tryMount("c", "--wait-in-background").mustSucceed().out();
      assertTrue(said.startsWith("Waiting for the cluster"), said);
    } finally {
      cluster.signal("master-1", "CONT");
    }
    Await.until(
        "the mount appears", VolumeRig.LIMIT, () -> rig.attempt("mountpoint c").exit() == 0);
  }

  @Test
  @Tag("slow")
  void callsWaitForChunkServers() throws IOException {
    mount("c", "--io-timeout=2s");
    rig.sh("seq 200000 | tee expected >a/stored");
    for (int server = 1; server <= 3; server++) {
      cluster.kill("server-" + server);
    }
    VolumeRig.Job reader = rig.background("cmp expected b/stored");
    VolumeRig.Job writer = rig.background("dd if=expected of=b/written bs=1M conv=fsync");
    try {
      rig.mustFail("cp expected c/refused", "Input/output error");
    } finally {
      cluster.up();
    }
    writer.mustSucceed();
    reader.mustSucceed();
    rig.sh("cmp expected a/written; cmp expected c/stored");
  }

  private static final String POSTGRES =
      """
      PATH=$(ls -d /usr/lib/postgresql/*/bin | tail -n 1):$PATH
      export PGHOST=$PWD/pg PGUSER=postgres
      owner='setpriv --reuid=postgres --regid=postgres --clear-groups'
      """;

  private static VolumeRig.Job startPostgres() throws IOException {
    VolumeRig.Job server =
        rig.background(
            POSTGRES
                + """
                rm -f c/data/postmaster.pid pg/.s.*
                exec $owner postgres -D c/data -k $PGHOST -h '' --restart_after_crash=off --recovery_init_sync_method=syncfs
                """);
    server.awaitOutput("ready to accept connections");
    return server;
  }

  @Test
  @Tag("slow")
  void postgresKeepsEveryCommitWhenTheMountAndAChunkServerAreKilled() throws IOException {
    ProcessHandle mount = mount("c", "--allow-other");
    // The template databases are left out: they are two thirds of the files.
    rig.sh(
        POSTGRES
            + """
            install -d -o postgres pg c/data
            $owner initdb --no-sync --no-locale --wal-segsize=1 pg/data
            cd pg/data
            rm -r $(ls -dv base/* | head -n 2)
            echo 'autovacuum = off' >>postgresql.conf
            find . -type d | $owner xargs -I{} mkdir -p ../../c/data/{}
            find . -type f | $owner xargs -P 8 -n 30 cp --parents -t ../../c/data
            chmod 700 ../../c/data
            """);
    VolumeRig.Job server = startPostgres();
    rig.sh(POSTGRES + "pgbench -i -q");
    VolumeRig.Job load = rig.background(POSTGRES + "exec pgbench -n -c 4 -T 600 --random-seed=1");
    rig.sh(
        POSTGRES
            + "until [ $(psql -Atc 'select count(*) from pgbench_history') -ge 100 ]; do sleep 0.2; done");
    VolumeRig.Job holder = rig.background("exec 9>c/lock; flock 9; echo locked; read");
    holder.awaitOutput("locked");
    cluster.kill("server-1");
    mount.destroyForcibly();
    load.awaitExit();
    server.awaitExit();
    long committed =
        Long.parseLong(load.output().replaceAll("(?s).*actually processed: (\\d+).*", "$1"));
    assertTrue(committed >= 96, load.output());

    mount("c", "--allow-other");
    server = startPostgres();
    assertEquals(
        "t|t\n",
        rig.sh(
            POSTGRES
                + """
                flock b/lock true
                pg_amcheck --install-missing --heapallindexed -t 'pgbench*'
                psql -Atc 'select count(*) >= %d, sum(delta) = (select sum(abalance) from pgbench_accounts)
                           from pgbench_history'
                """
                    .formatted(committed)));
    server.signal("INT");
    server.mustSucceed();
    cluster.up();
  }
}
