package dev.ashlar.host.setup;

import static dev.ashlar.host.setup.FakeMachine.copy;
import static dev.ashlar.host.setup.FakeMachine.tree;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.UsageException;
import dev.ashlar.host.setup.disks.StorageAdvice;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.membership.Cluster;
import dev.ashlar.host.setup.membership.Invitation;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.MasterConfig.Peer;
import dev.ashlar.master.server.PeerFile;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.security.PemFiles;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Kills each set-up command before every step, and before every effect within a step. The repeated
 * command must succeed, and leave the host and the cluster as an uninterrupted run does.
 */
@Tag("extended")
class InterruptedPlansTest {
  private static final String CONTAINER = " --master-disk /var/lib/ashlar-master.luks";

  private Path root;
  private Path saved;
  private FakeMachine machine;
  private Host host;

  @BeforeEach
  void createHost(@TempDir Path directory) throws IOException {
    root = Files.createDirectory(directory.toRealPath().resolve("root"));
    saved = root.resolveSibling("saved");
    machine = new FakeMachine(root);
    host = machine.host;
  }

  @Test
  void init() throws Exception {
    interruptEverywhere(
        "init --address 127.0.0.1 --disk /dev/sdb --disk /srv/disk --master-disk /dev/sdc");
    assertEquals(List.of("h1"), voters());
    assertEquals("mirror-2", machine.facts.get("policy"));
    assertEquals(2, machine.all("disk h1").size());
    assertEquals(2, machine.all("mount").size());
    assertTrue(host.master(machine.terminal).join(), "it must never found a second cluster");
  }

  @Test
  void repeatedInitTakesAFurtherDisk() throws Exception {
    machine.runAshlar("init --address 127.0.0.1 --disk /dev/sdb");
    assertRefused("init --disk /srv/sdc");
    interruptEverywhere("init --disk /dev/sdc");
    assertEquals(2, machine.all("disk h1").size());
  }

  @Test
  void initKeepsTheMetadataOffBtrfs() throws Exception {
    machine.facts.put("type " + host.path("/var/lib/ashlar"), "btrfs");
    String init = "init --address 127.0.0.1 --disk /dev/sdb";
    FailedException refusal = assertThrows(FailedException.class, () -> machine.runAshlar(init));
    assertTrue(refusal.getMessage().contains("is on btrfs"), refusal::getMessage);
    machine.runAshlar(init + " --master-disk /dev/sdc");
  }

  @Test
  void initWithEncryption() throws Exception {
    String init = "init --address 127.0.0.1 --disk /dev/sdb --encrypt";
    FailedException refusal = assertThrows(FailedException.class, () -> machine.runAshlar(init));
    assertTrue(refusal.getMessage().contains("holds the key"), refusal::getMessage);
    assertEquals(Map.of(), machine.all("signature"));
    interruptEverywhere(init + CONTAINER);
    assertTrue(host.requiresEncryption(machine.terminal));
    assertEquals(2, Host.lines(host.path("/etc/crypttab")).size());
    assertEquals(List.of("", ""), List.copyOf(machine.all("subsystem").values()));
    assertTrue(machine.isMounted(host.master(machine.terminal).dir().getParent()));
  }

  @Test
  void joinAsTheThirdHost() throws Exception {
    interruptEverywhere(invite(false));
    assertEquals(List.of("h1", "h2", "h3"), voters());
    assertEquals("mirror-3", machine.facts.get("policy"));
  }

  @Test
  void joinWithANewDeviceForTheMaster() throws Exception {
    String join = invite(false);
    machine.runAshlar(join);
    host.run("systemctl", "stop", Host.MASTER_UNIT);
    interruptEverywhere(join + " --master-disk /dev/sdd");
    assertEquals("h1", machine.facts.get("member " + host.master(machine.terminal).name()));
    assertEquals(List.of("h1", "h2", "h3"), voters());
    assertEquals(2, machine.all("mount").size());
  }

  @ParameterizedTest
  @ValueSource(strings = {"", " --master-disk /dev/sdd"})
  void recoverFromTheOnlySurvivor(String option) throws Exception {
    machine.runAshlar(invite(false));
    Path old = host.master(machine.terminal).dir();
    assertTrue(assertRefused("recover --yes" + option).contains("majority"));
    machine.facts.keySet().removeIf(key -> key.matches("running h[23] " + Host.MASTER_UNIT));
    if (option.isEmpty()) {
      assertThrows(UsageException.class, () -> machine.runAshlar("recover"));
      assertEquals(old, host.master(machine.terminal).dir());
    }

    interruptEverywhere("recover --yes" + option);

    assertEquals(List.of("h1"), voters());
    assertFalse(machine.facts.containsKey("held"));
    assertTrue(host.master(machine.terminal).join(), "it must never found a second cluster");
    assertTrue(Files.exists(Path.of(old + ".before-recovery").resolve("raft")));
  }

  @Test
  void diskAdd() throws Exception {
    joinFourHosts(false);
    interruptEverywhere("disk add /dev/sdc --ssd /dev/sdd");
    assertEquals(3, machine.all("disk h1").size());
    assertTrue(host.requireServer(machine.terminal).disks().getLast().ssd());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void diskReplace(boolean encrypted) throws Exception {
    joinFourHosts(encrypted);
    Path old = host.requireServer(machine.terminal).disks().getFirst().path();
    interruptEverywhere(
        "disk replace "
            + (encrypted ? "/dev/sdb" : FakeCluster.diskId("h1", old.toString()))
            + " /dev/sdc");
    assertEquals("removed", machine.facts.get("disk h1 " + old));
    assertEquals(List.of("[disk.identity]"), List.copyOf(machine.all("unmounted").values()));
    assertEquals(1, host.requireServer(machine.terminal).disks().size());
    assertFalse(Files.readString(host.fstab).contains(old.toString()));
  }

  @ParameterizedTest
  @ValueSource(strings = {"suspect", "down", "failed"})
  void diskThatHangsIsReplacedWithoutTouchingIt(String state) throws Exception {
    joinFourHosts(false);
    Path old = host.requireServer(machine.terminal).disks().getFirst().path();
    machine.facts.putAll(Map.of("state " + old, state, "hangs " + host.path("/dev/sdb"), ""));
    machine.runAshlar("disk replace /dev/sdb /dev/sdc");
    assertEquals("removed", machine.facts.get("disk h1 " + old));
    assertFalse(machine.isMounted(old));
  }

  @Test
  void nameOfAReplacedDiskDoesNotRetireItsSuccessor() throws Exception {
    joinFourHosts(false);
    Path path = host.requireServer(machine.terminal).disks().getFirst().path();
    machine.facts.put("earlier " + path, "0dead000");
    assertThrows(FailedException.class, () -> machine.runAshlar("disk replace 0dead000 /dev/sdc"));
    assertEquals("active", machine.facts.get("disk h1 " + path));
  }

  @Test
  void erasureOverwritesOnlyADeviceThatNothingNeeds() throws Exception {
    joinFourHosts(false);
    Path old = host.requireServer(machine.terminal).disks().getFirst().path();
    refusesErasure("/dev/sdb --yes", "is in use");
    refusesErasure("/dev/sdd --yes", "no device that Ashlar has formatted");
    machine.runAshlar("disk replace /dev/sdb /dev/sdc");
    refusesErasure("/dev/sdb", "--yes");
    machine.facts.put("away", "");
    refusesErasure("/dev/sdb --yes", "may have a copy");
    machine.facts.remove("away");
    machine.facts.put("disk h1 " + old, "active");
    refusesErasure("/dev/sdb --yes", "is still the disk");
    machine.facts.put("disk h1 " + old, "removed");

    machine.killAfter(3);
    assertThrows(FakeMachine.Killed.class, () -> machine.runAshlar("disk erase /dev/sdb --yes"));
    machine.runAshlar("disk erase /dev/sdb --yes");
    long end = 0;
    Map<String, String> zeros = machine.all("zeros " + host.path("/dev/sdb"));
    while (zeros.containsKey(Long.toString(end))) {
      end += Long.parseLong(zeros.get(Long.toString(end)));
    }
    assertEquals(9L << 30, end);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void erasureNeedsForceUnlessThisHostsClusterHasRemovedTheDisk(boolean isMember) throws Exception {
    joinFourHosts(false);
    Path old = host.requireServer(machine.terminal).disks().getFirst().path();
    if (isMember) {
      machine.runAshlar("disk replace /dev/sdb /dev/sdc");
      machine.facts.remove("disk h1 " + old);
    } else {
      machine.runAshlar("leave");
    }
    refusesErasure("/dev/sdb --yes", "--force");
    refusesErasure("/dev/sdb --dry-run", "--force");
    machine.runAshlar("disk erase /dev/sdb --yes --force");
    assertFalse(machine.all("zeros").isEmpty());
  }

  @Test
  void erasureStopsWhenItsNamePassesToAnotherDrive() throws Exception {
    joinFourHosts(false);
    machine.runAshlar("disk replace /dev/sdb /dev/sdc");
    String signature = "signature " + host.path("/dev/sdb");
    machine.beforeEffect = _ -> machine.facts.put(signature, "xfs,1234,photos");
    refusesErasure("/dev/sdb --yes", "another disk now");
  }

  private void refusesErasure(String arguments, String reason) {
    var refusal =
        assertThrows(FailedException.class, () -> machine.runAshlar("disk erase " + arguments));
    assertTrue(refusal.getMessage().contains(reason), refusal::getMessage);
    assertEquals(Map.of(), machine.all("zeros"));
  }

  @Test
  void diskToReplaceCanBeNamedByItsSerialNumber() throws Exception {
    joinFourHosts(false);
    Path old = host.requireServer(machine.terminal).disks().getFirst().path();
    machine.runAshlar("disk replace SN-" + FakeCluster.diskId("h1", old.toString()) + " /dev/sdc");
    assertEquals("removed", machine.facts.get("disk h1 " + old));
  }

  @Test
  void silentDiskWithALastCopyStaysUntilItAnswers() throws Exception {
    joinFourHosts(false);
    Path old = host.requireServer(machine.terminal).disks().getFirst().path();
    machine.facts.putAll(Map.of("state " + old, "suspect", "away", ""));
    assertThrows(FailedException.class, () -> machine.runAshlar("disk replace /dev/sdb /dev/sdc"));
    assertEquals("draining", machine.facts.get("disk h1 " + old));
    assertTrue(machine.isMounted(old));
    machine.facts.keySet().removeAll(Set.of("state " + old, "away"));
    machine.runAshlar("disk replace /dev/sdb /dev/sdc");
    assertEquals("removed", machine.facts.get("disk h1 " + old));
  }

  @Test
  void unsuitableStorageIsRefusedOrGetsAWarning() throws Exception {
    joinFourHosts(false);
    for (String type : List.of("zfs", "overlay", "fuse.sshfs", "vfat")) {
      machine.facts.put("type " + host.path("/srv"), type);
      assertThrows(FailedException.class, () -> machine.runAshlar("disk add /srv/disk"));
    }
    machine.facts.put("medium " + host.path("/dev/sdc"), "ZONED");
    assertThrows(FailedException.class, () -> machine.runAshlar("disk add /dev/sdc"));
    machine.facts.put("medium " + host.path("/dev/sdc"), "ROTATING");
    machine.facts.put("medium " + host.path("/dev/sdd"), "SOLID_STATE");
    assertEquals(List.of(), warnedOf("disk add /dev/sdc --ssd /dev/sdd"));
    assertEquals(List.of(), warnedOf("disk add /dev/sdd"));
    assertEquals(List.of("sdc"), warnedOf("disk add --ssd /dev/sdc"));
    assertEquals(List.of("sdd"), warnedOf("disk add /dev/sdc /dev/sdd"));
  }

  private List<String> warnedOf(String command) throws Exception {
    machine.warnings.reset();
    machine.runAshlar(command + " --dry-run");
    String text = machine.warnings.toString(StandardCharsets.UTF_8);
    return Stream.of("sdb", "sdc", "sdd").filter(name -> text.contains("/dev/" + name)).toList();
  }

  @Test
  void doctorObjectsOnlyToTheBootEntriesOfAnOlderRelease() throws Exception {
    machine.runAshlar("init --address 127.0.0.1 --disk /dev/sdb --encrypt" + CONTAINER);
    List<String> problems = new ArrayList<>();
    StorageAdvice advice = new StorageAdvice(host, (problem, _) -> problems.add(problem));
    advice.checkBootEntries();
    assertEquals(List.of(), problems);
    assertEquals(1, Host.lines(host.crypttab).stream().filter(l -> l.contains("discard")).count());
    for (Path file : List.of(host.fstab, host.crypttab)) {
      host.write(
          file,
          Files.readString(file).replaceAll(",errors=[^,]*|,discard", "").replace(" 0 2", " 0 0"));
    }
    advice.checkBootEntries();
    assertEquals(3, problems.size(), problems::toString);
  }

  @Test
  void noteOfAnAbandonedLastStepDoesNotMisdirectALaterReplacement() throws Exception {
    joinFourHosts(false);
    Path old = host.requireServer(machine.terminal).disks().getFirst().path();
    machine.runAshlar("disk replace /dev/sdb /dev/sdc");
    host.write(host.pending.resolve("replaced-disk"), host.path("/dev/sdb") + "\n" + old);

    assertThrows(FailedException.class, () -> machine.runAshlar("disk replace /dev/sdb /dev/sdd"));
    assertEquals(1, host.requireServer(machine.terminal).disks().size());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void leave(boolean encrypted) throws Exception {
    joinFourHosts(encrypted);
    host.write(host.path("/var/lib/ashlar/notifier"), "secrets");
    host.write(host.path("/var/lib/ashlar/masters-0123abcd"), "secrets");
    interruptEverywhere("leave");
    assertEquals(List.of("h2", "h3", "h4"), voters());
    assertEquals(Set.of("h2", "h3", "h4"), machine.all("server").keySet());
    assertEquals(Map.of(), machine.all("mount"));
    assertEquals(Map.of(), machine.all("running h1"));
    assertEquals(1, Host.lines(host.fstab).size());
    assertEquals(
        List.of(),
        state().stream()
            .filter(line -> line.matches(".*(secrets|\\.pem|\\.conf|\\[h1-).*"))
            .toList());
  }

  @ParameterizedTest
  @ValueSource(strings = {"h3", "h4"}) // a member and a spare
  void leaveOfADeadHost(String dead) throws Exception {
    joinFourHosts(false);
    machine.facts.keySet().removeIf(key -> key.startsWith("running " + dead));
    interruptEverywhere("leave " + dead);
    assertEquals(Set.of(dead), machine.all("revoked").keySet());
    assertEquals(List.copyOf(machine.all("server").keySet()), voters());
    assertFalse(voters().contains(dead));
  }

  /** From level 8, the pause may also come after the command has sent its request. */
  @ParameterizedTest
  @CsvSource({"old-level, step", "latest, step", "latest, server h3", "latest, revoked h3"})
  void pausedLeaveSparesANewHostOfTheSameName(String level, String pausedAt) throws Exception {
    joinFourHosts(false);
    machine.facts.put(level, "");
    machine.facts.keySet().removeIf(key -> key.startsWith("running h3"));
    machine.beforeEffect =
        effect -> {
          if (effect.startsWith(pausedAt)) {
            machine.facts.remove("disk h3 /data");
            machine.facts.putAll(Map.of("server h3", "active", "disk h3 /new", "active"));
          }
        };
    IOException stop = assertThrows(IOException.class, () -> machine.runAshlar("leave h3"));
    assertTrue(stop.getMessage().contains("Another host has joined as h3"), stop::getMessage);
    assertEquals(Map.of(), machine.all("revoked"));
    assertEquals("active", machine.all("server").get("h3"));
  }

  @Test
  void leaveOfAnotherRunningHost() throws Exception {
    joinFourHosts(false);
    interruptEverywhere("leave h3");
    assertEquals(Set.of("h3"), machine.all("revoked").keySet());
    assertEquals(List.of("h1", "h2", "h4"), voters());
    assertEquals(Set.of("h1", "h2", "h4"), machine.all("server").keySet());
  }

  @ParameterizedTest
  @CsvSource({"disk add /dev/sdc, disk h1, 2", "leave h3, server, 3", "cluster stop, running, 0"})
  void runningServersDoNotCountAsDeadAfterAnElection(String command, String kind, int expected)
      throws Exception {
    joinFourHosts(false);
    machine.facts.put("new-leader", "");
    machine.runAshlar(command);
    assertEquals(expected, machine.all(kind).size());
  }

  @Test
  void clusterStopAndStart() throws Exception {
    joinFourHosts(false);
    interruptEverywhere("cluster stop");
    assertEquals(Map.of(), machine.all("running"));
    assertEquals(4, machine.all("maintenance").size());
    assertTrue(machine.facts.containsKey("backup"));

    interruptEverywhere("cluster start");
    assertEquals(4 * 3, machine.all("running").size());
    assertEquals(Map.of(), machine.all("maintenance"));
  }

  @Test
  void clusterStartAlsoStartsTheHostsThatAnOldNoteLacks() throws Exception {
    joinFourHosts(false);
    machine.runAshlar("cluster stop");
    host.write(host.pending.resolve("stopped-hosts"), "h1\nh2\nh3");
    machine.runAshlar("cluster start");
    assertEquals(4 * 3, machine.all("running").size());
    assertEquals(Map.of(), machine.all("maintenance"));
  }

  @Test
  void directoryMayLieBesideMountPointsThatDoNotExistYet() throws Exception {
    machine.runAshlar("init --address 127.0.0.1 --disk /dev/sdb --ssd /srv/ashlar/ssd");
    assertEquals(2, machine.all("disk h1").size());
  }

  @ParameterizedTest
  @ValueSource(strings = {"", " --encrypt" + CONTAINER})
  @Tag("slow")
  void initRecoversTheClusterOnItsDisks(String options) throws Exception {
    String init = "init --address 127.0.0.1 --disk /dev/sdb" + options;
    machine.runAshlar(init);
    backUp();
    reinstall();
    interruptEverywhere(init);
    assertTrue(machine.facts.containsKey("held"));
    assertEquals(List.of("h1"), voters());
    assertTrue(host.master(machine.terminal).join());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true}) // 0.5.0 wrote no list of peers
  void initPrefersTheIntactMetadataOfTheOnlyMasterToABackup(boolean listed) throws Exception {
    String init = "init --address 127.0.0.1 --disk /dev/sdb --master-disk /dev/sdc";
    machine.runAshlar(init);
    backUp();
    Path directory = host.master(machine.terminal).dir();
    if (listed) {
      new PeerFile(1, List.of()).write(directory);
    }
    reinstall();
    machine.runAshlar(init);
    assertEquals(directory, host.master(machine.terminal).dir());
    assertFalse(machine.facts.containsKey("held"));
  }

  @Test
  void initStartsOneOfSeveralMastersAgainOnlyWithTheirCa() throws Exception {
    String init = "init --address 127.0.0.1 --disk /dev/sdb --master-disk /dev/sdc";
    machine.runAshlar(init);
    backUp();
    Path directory = host.master(machine.terminal).dir();
    new PeerFile(1, List.of(new PeerFile.Entry(new Peer("h2-0000", "", ""), null)))
        .write(directory);
    machine.addHost("h2");
    machine.facts.put("member h2-0000", "h2");
    copy(host.ca, host.path("/../ca"));
    reinstall();
    machine.delete(host.ca);
    assertRefused(init);
    machine.facts.remove("running h2 " + Host.MASTER_UNIT);
    assertThrows(FailedException.class, () -> machine.runAshlar(init + " --ca /../ca"));
    machine.addHost("h2");
    machine.runAshlar("init");
    assertEquals(directory, host.master(machine.terminal).dir());
    assertFalse(machine.facts.containsKey("held"));
  }

  @Test
  void joinKeepsAMasterThatVotesInAnotherMajorityOrCluster() throws Exception {
    String join = invite(false);
    machine.runAshlar(join);
    MasterConfig master = host.master(machine.terminal);
    machine.facts.remove("member " + master.name());
    machine.facts.put("rival " + master.name(), "h1");
    assertRefused(join);
    machine.facts.remove("rival " + master.name());
    new PeerFile(2, List.of()).write(master.dir());
    assertRefused(join);
  }

  @Test
  @Tag("slow")
  void initReplacesAMasterOnlyIfItsLogAndItsClusterAreGone() throws Exception {
    machine.runAshlar("init --address 127.0.0.1 --disk /dev/sdb");
    backUp();
    String replace = "init --master-disk /dev/sdc";
    host.run("systemctl", "stop", Host.MASTER_UNIT);
    assertRefused(replace);
    machine.delete(host.master(machine.terminal).dir());
    machine.addHost("h2");
    machine.addHost("h3");
    machine.facts.putAll(Map.of("member h2-0000", "h2", "member h3-0000", "h3"));
    assertRefused(replace + " --servers 127.0.0.2");
    machine.facts.keySet().removeIf(key -> key.matches("running h[23].*"));
    interruptEverywhere(replace);
    assertTrue(machine.facts.containsKey("held"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "--disk /dev/sdb",
        "--disk /dev/sdb --master-disk /dev/sdc",
        "--disk /srv/disk",
        "--disk /dev/sdb --disk /srv/disk"
      })
  void initAfterAPurgeDoesNotReviveAClusterWithoutItsDisks(String disks) throws Exception {
    String init = "init --address 127.0.0.1 " + disks;
    machine.runAshlar(init);
    Path old = host.master(machine.terminal).dir();
    purge("/dev/sdb", "/dev/sdc", "/srv/disk");

    assertTrue(assertRefused(init).contains("'ashlar leave --force'"));

    machine.runAshlar("leave --force");
    machine.facts.keySet().removeIf(key -> key.matches("(server|disk) .*"));
    machine.runAshlar(init);
    assertNotEquals(old.getFileName(), host.master(machine.terminal).dir().getFileName());
    assertEquals(!disks.contains("--master-disk"), Files.exists(old.resolve("raft")));
  }

  @Test
  void initWithSomeErasedDisksLetsTheOperatorChoose() throws Exception {
    String init = "init --address 127.0.0.1 --disk /dev/sdb --disk /dev/sdc";
    machine.runAshlar(init);
    Path directory = host.master(machine.terminal).dir();
    Path erased = host.requireServer(machine.terminal).disks().getFirst().path();
    purge("/dev/sdb");
    machine.facts.put("state " + erased, "failed");

    assertTrue(assertRefused(init).contains("'ashlar init' without disks"));
    machine.runAshlar("init");
    machine.runAshlar("leave --force");
    assertTrue(assertRefused(init).contains("wipefs --all " + host.path("/dev/sdc")));
    machine.runAshlar("init --address 127.0.0.1 --disk /dev/sdc");

    assertEquals(directory, host.master(machine.terminal).dir());
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "master.conf", "chunk-server.conf"})
  void initRefusesBlankAndForeignDisksBesideALeftoverConfiguration(String deleted)
      throws Exception {
    machine.runAshlar("init --address 127.0.0.1 --disk /dev/sdb");
    new PeerFile(1, List.of()).write(host.master(machine.terminal).dir());
    purge("/dev/sdb");
    if (!deleted.isEmpty()) {
      machine.delete(host.etc.resolve(deleted));
    }
    host.write(host.path("/srv/foreign/disk.identity"), "2");
    host.write(host.path("/srv/foreign/metadata.manifest"), "");

    for (String disk : List.of("/dev/sdb", "/srv/foreign")) {
      assertTrue(
          assertRefused("init --address 127.0.0.1 --disk " + disk).contains("leave --force"));
    }
  }

  @Test
  void newClusterForgetsTheMastersOfAnEarlierOne() throws Exception {
    host.write(host.knownMasters, "127.0.0.2:7420");
    machine.runAshlar("init --address 127.0.0.1 --disk /dev/sdb");
    assertFalse(Files.exists(host.knownMasters));
  }

  @Test
  void joinAfterAPurgeNamesErasedDisksAndRefusesAnotherCluster() throws Exception {
    String join = invite(false);
    machine.runAshlar(join);
    Path erased = host.requireServer(machine.terminal).disks().getFirst().path();
    purge("/dev/sdb");

    machine.runAshlar(join + " --dry-run");
    assertTrue(machine.warnings.toString(StandardCharsets.UTF_8).contains(erased.toString()));

    new PeerFile(2, List.of()).write(host.master(machine.terminal).dir());
    assertTrue(assertRefused(join).contains("--force"));
  }

  /** Stops the services as the package's removal does, and erases devices and directories. */
  private void purge(String... erased) throws Exception {
    host.run("systemctl", "disable", "--now", Host.MASTER_UNIT, Host.SERVER_UNIT);
    for (String name : erased) {
      String path = host.path(name).toString();
      for (Map.Entry<String, String> mount : machine.all("mount").entrySet()) {
        if (mount.getValue().equals(path)) {
          machine.unmount(mount.getKey());
        }
      }
      machine.facts.remove("signature " + path);
      machine.delete(name.startsWith("/dev/") ? machine.contentOf(path) : host.path(name));
    }
  }

  @Test
  void initRefusesDisksWithoutABackup() throws Exception {
    machine.runAshlar("init --address 127.0.0.1 --disk /dev/sdb");
    reinstall();
    assertRefused("init --address 127.0.0.1 --disk /dev/sdc --disk /dev/sdb");
  }

  @Test
  void reinstalledHostAdoptsItsDisks() throws Exception {
    String join = invite(false);
    machine.runAshlar(join);
    reinstall();
    interruptEverywhere(join);
    assertEquals(Map.of(), machine.all("foreign-owner"));
    assertEquals(1, machine.all("disk h1").size());
    assertEquals("h1", machine.facts.get("member " + host.master(machine.terminal).name()));
  }

  /** Admits a disk that opens after 10 minutes, and makes progress until the given minute. */
  private void admitOpeningDisk(int lastProgress) throws Exception {
    machine.runAshlar("init --address 127.0.0.1 --disk /dev/sdb");
    List<DiskDir> disks = host.requireServer(machine.terminal).disks();
    String state = "state " + disks.getFirst().path();
    machine.facts.put(state, "opening");
    AtomicLong minutes = new AtomicLong();
    World minutePerSleep =
        (World)
            Proxy.newProxyInstance(
                World.class.getClassLoader(),
                new Class<?>[] {World.class},
                (_, method, _) -> {
                  if (method.getName().equals("sleep")) {
                    long indexed = Math.min(minutes.incrementAndGet(), lastProgress);
                    machine.facts.put(
                        "progress " + FakeCluster.address("h1", Host.SERVER_PORT),
                        indexed + " TiB");
                    machine.facts.put(state, minutes.get() < 10 ? "opening" : "up");
                  }
                  return TimeUnit.MINUTES.toNanos(minutes.get());
                });
    try (Cluster cluster =
        new Cluster(
            host, Cluster.settings(host), machine.terminal, Duration.ZERO, minutePerSleep)) {
      cluster.admit("h1", disks, false);
    }
  }

  @Test
  void adoptedDiskMayRebuildItsIndexForAnyTime() {
    assertDoesNotThrow(() -> admitOpeningDisk(10));
  }

  @Test
  void adoptedDiskThatStallsIsReported() {
    FailedException e = assertThrows(FailedException.class, () -> admitOpeningDisk(5));
    assertTrue(e.getMessage().startsWith("The disks have not entered service"), e.getMessage());
  }

  @Test
  void diskOfAnotherHostIsAdoptedUnlessItIsInUseOrOfAnotherCluster() throws Exception {
    joinFourHosts(false);
    String device = host.path("/dev/sdc").toString();
    machine.facts.put("signature " + device, "ext4,0123abcd-0000,ashlar-ffffffff");
    machine.facts.put("foreign-owner " + device, "");
    Path identity = machine.contentOf(device).resolve("disk.identity");
    host.write(identity, "2");
    assertRefused("disk add /dev/sdc");
    host.write(identity, "1");
    machine.facts.put("disk-id", FakeCluster.diskId("h4", "/data"));
    assertRefused("disk add /dev/sdc");
    machine.facts.remove("disk-id");
    machine.runAshlar("disk add /dev/sdc");
    assertEquals(2, machine.all("disk h1").size());
    assertTrue(Files.readString(host.fstab).contains("UUID=0123abcd-0000"));
  }

  @Test
  @Tag("slow")
  void repeatedJoinReplacesAMasterThatWasRemovedOrStopped() throws Exception {
    String join = invite(false) + " --master-disk /dev/sdd";
    machine.runAshlar(join);
    Path removed = host.master(machine.terminal).dir();
    machine.facts.remove("member " + removed.getFileName());
    interruptEverywhere("join /invitation");
    Path second = host.master(machine.terminal).dir();
    assertEquals(removed.getParent(), second.getParent());
    assertFalse(Files.exists(removed));
    assertEquals(List.of("h1", "h2", "h3"), voters());

    host.run("systemctl", "stop", Host.MASTER_UNIT);
    machine.runAshlar(join);
    assertFalse(machine.facts.containsKey("member " + second.getFileName()));
    assertEquals(List.of("h1", "h2", "h3"), voters());
  }

  @Test
  void readdressNeedsNoLeader() throws Exception {
    joinFourHosts(false);
    machine.facts.keySet().removeIf(key -> key.matches("running h[234].*"));
    interruptEverywhere("readdress 127.0.1.1 127.0.1.2 --address 127.0.1.1");
    MasterConfig master = host.master(machine.terminal);
    assertEquals("127.0.1.1:7420", master.clientAddress());
    assertEquals("127.0.1.1:7425", master.raftAddress());
    assertEquals("127.0.1.2:7420", master.peers().getLast().clientAddress());
    List<String> masters = List.of("127.0.1.1:7420", "127.0.1.2:7420", "127.0.0.2:7420");
    assertEquals(masters, Cluster.settings(host).masters());
    assertEquals(masters, host.requireServer(machine.terminal).masters());
    assertEquals("127.0.1.1", host.requireServer(machine.terminal).bind().getHostString());
  }

  @Test
  void readdressNamesAnAddressWithoutAMaster() throws Exception {
    joinFourHosts(false);
    machine.runAshlar("readdress 127.0.0.2 127.0.0.77 --address 127.0.0.1");
    assertEquals(
        1,
        machine
            .warnings
            .toString(StandardCharsets.UTF_8)
            .lines()
            .filter(line -> line.contains("127.0.0."))
            .count());
  }

  private void backUp() throws Exception {
    host.write(
        host.requireServer(machine.terminal).disks().getFirst().path().resolve("metadata.manifest"),
        "");
  }

  /** Loses the system's disk. The operator restores the key of the encrypted devices. */
  private void reinstall() throws Exception {
    for (Map.Entry<String, String> mount : machine.all("mount").entrySet()) {
      machine.unmount(mount.getKey());
      machine.facts.put("foreign-owner " + mount.getValue(), "");
    }
    String image = host.path("/var/lib/ashlar-master.luks").toString();
    machine
        .facts
        .keySet()
        .removeIf(key -> key.matches("(running h1|enabled) .*") || key.endsWith(image));
    for (Path file : tree(root)) {
      if (file.toString()
              .matches(".*/(etc/ashlar|srv|var/lib/ashlar|dev/mapper)/.*|.*(crypttab|luks)")
          && !file.endsWith("luks.key")) {
        machine.delete(file);
      }
    }
    host.write(host.fstab, "");
  }

  /** Returns the message. */
  private String assertRefused(String command) throws Exception {
    List<String> before = state();
    FailedException refusal = assertThrows(FailedException.class, () -> machine.runAshlar(command));
    assertEquals(before, state());
    return refusal.getMessage();
  }

  /** Leaves the state of a complete run. */
  private void interruptEverywhere(String command) throws Exception {
    Map<String, String> facts = Map.copyOf(machine.facts);
    copy(root, saved);
    machine.runAshlar(command);
    List<String> expected = state();
    for (int effects = 0; ; effects++) {
      copy(saved, root);
      machine.facts.clear();
      machine.facts.putAll(facts);
      machine.killAfter(effects);
      try {
        machine.runAshlar(command);
        machine.killAfter(-1);
        assertTrue(effects > 0);
        return;
      } catch (FakeMachine.Killed killed) {
        String when = "killed before: " + killed.getMessage();
        assertDoesNotThrow(() -> machine.runAshlar(command), when);
        List<String> actual = state();
        assertEquals(difference(expected, actual), difference(actual, expected), when);
      }
    }
  }

  private static List<String> difference(List<String> lines, List<String> others) {
    List<String> rest = new ArrayList<>(lines);
    others.forEach(rest::remove);
    return rest;
  }

  /** Models a cluster of h2 and h3, and returns the command with which h1 joins it. */
  private String invite(boolean encrypted) throws IOException {
    machine.addHost("h2");
    machine.addHost("h3");
    machine.facts.putAll(Map.of("member h2-0000", "h2", "policy", "mirror-2"));
    Path ca = Files.createDirectory(root.resolveSibling("ca"));
    machine.createCa(ca);
    String peer =
        "h2-0000="
            + FakeCluster.address("h2", Host.RAFT_PORT)
            + "/"
            + FakeCluster.address("h2", Host.MASTER_PORT);
    host.write(
        host.path("/invitation"), Invitation.of("h1", List.of(peer), encrypted, ca).encode());
    return "join /invitation --address 127.0.0.1 --disk /dev/sdb" + (encrypted ? CONTAINER : "");
  }

  /** Makes h1 one of the three members of a cluster, in which h4 has a spare master. */
  private void joinFourHosts(boolean encrypted) throws Exception {
    machine.runAshlar(invite(encrypted));
    machine.addHost("h4");
  }

  private List<String> voters() {
    return List.copyOf(machine.all("member").values());
  }

  /** The facts, the files and their lines, without the names and keys that are chosen at random. */
  private List<String> state() throws IOException {
    List<String> lines = new ArrayList<>();
    machine.facts.forEach((key, value) -> lines.add(key + " = " + value));
    Path ca = host.ca.resolve(PemFiles.CA);
    for (Path file : tree(root)) {
      lines.add("%s %o".formatted(file, (int) Files.getAttribute(file, "unix:mode")));
      if (file.endsWith(PemFiles.CA)) {
        assertEquals(Host.lines(ca), Host.lines(file), "a second CA");
      } else if (Files.isRegularFile(file)
          && !file.endsWith("luks.key")
          && !file.endsWith("peers")) {
        Host.lines(file).forEach(line -> lines.add(file + ": " + line));
      }
    }
    String text = String.join("\n", lines);
    for (Map.Entry<String, String> device : machine.all("signature").entrySet()) {
      String uuid = device.getValue().split(",", -1)[1];
      String name =
          device.getKey().contains("mapper") ? "<decrypted>" : "<" + device.getKey() + ">";
      text = text.replace(uuid, name).replace(uuid.substring(0, 8), name);
    }
    return text.replace(root.toString(), "")
        .replaceAll("\\b(h1|ashlar)-\\p{XDigit}{4,8}\\b", "$1-?")
        .lines()
        .sorted()
        .toList();
  }
}
