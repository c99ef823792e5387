package dev.ashlar.launcher;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.block.nbd.NbdServer;
import dev.ashlar.block.nbd.VolumeExports;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.host.server.HttpOption;
import dev.ashlar.launcher.local.ClusterDirectory;
import dev.ashlar.launcher.local.ClusterSettings;
import dev.ashlar.launcher.local.EmbeddedCluster;
import dev.ashlar.launcher.local.LocalCredentials;
import dev.ashlar.launcher.local.LocalServers;
import dev.ashlar.launcher.local.Readiness;
import dev.ashlar.pki.CertificateAuthority;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.testing.Ports;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.BinaryOperator;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A cluster that stored data without TLS and was then restarted with it. */
@Tag("extended")
@Timeout(120)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
final class SecureClusterTest {
  private final byte[] content = new byte[3 << 20];
  private Path dir;
  private ClusterDirectory directory;
  private ClusterSettings settings;
  private EmbeddedCluster cluster;
  private CertificateAuthority ca;

  @BeforeAll
  void turnSecurityOn(@TempDir Path temporary) throws Exception {
    dir = temporary;
    directory = new ClusterDirectory(dir);
    directory.create();
    new Random(1).nextBytes(content);
    Files.write(dir.resolve("f"), content);
    ca = CertificateAuthority.create(directory.ca());
    issue("admin", "--role admin");
    int port = Ports.forCluster();
    start(port, false);
    ashlar("put $D/f /f --credentials=").expect(0);
    ashlar("ls /").expect(1, "runs without credentials");
    cluster.close();
    start(port, true);
  }

  private void start(int port, boolean secure) throws Exception {
    Files.writeString(
        directory.settings(),
        """
        masters=master-1,master-2,master-3
        servers=4
        disks=1
        policy=rs-2-1
        processes=false
        down-after=10m
        formed=false
        http=off
        port=%s
        secure=%s
        """
            .formatted(port, secure));
    settings = ClusterSettings.load(directory.settings());
    LocalCredentials credentials = new LocalCredentials(directory, settings);
    credentials.provide();
    cluster =
        EmbeddedCluster.start(
            directory,
            new LocalServers(directory, settings).all(),
            false,
            HttpOption.OFF,
            CommandResult.terminal(System.err, Map.of()));
    Readiness.await(settings, credentials.admin(), () -> "");
  }

  @AfterAll
  void stop() throws IOException {
    cluster.close();
  }

  private CommandResult ashlar(String line) {
    return CommandResult.run(
        line,
        dir,
        Map.of(
            "ASHLAR_CLUSTER",
            settings.address(),
            Credentials.VARIABLE,
            directory.credentials("admin").toString()));
  }

  private void issue(String name, String options) {
    CommandResult.run(
            "security issue $D/ca --name " + name + " --out $D/credentials/" + name + " " + options,
            dir,
            Map.of())
        .expect(0);
  }

  private void awaitHealth(Predicate<String> condition) throws InterruptedException {
    while (!condition.test(ashlar("health").output())) {
      Thread.sleep(100);
    }
  }

  @Test
  void restoreThatWouldRemoveAQuotaIsRefusedBeforeItChangesAnything() {
    issue("restorer", "--role client");
    ashlar("mkdir /restored").expect(0);
    ashlar("snapshot create /restored@s").expect(0);
    ashlar("mkdir -p /restored/limited/kept").expect(0);
    ashlar("quota set /restored/limited --bytes 1g").expect(0);
    ashlar("snapshot restore /restored@s --credentials $D/credentials/restorer")
        .expect(1, "which has a quota");
    ashlar("ls /restored/limited/kept").expect(0);
    ashlar("snapshot restore /restored@s").expect(0);
    ashlar("ls /restored/limited").expect(1);
  }

  @Test
  void policyChangeOfSharedDataWaitsForTheLeadersCompactor() throws IOException {
    ashlar("mkdir /shared").expect(0);
    ashlar("put $D/f /shared/f").expect(0);
    ashlar("snapshot create /shared@s").expect(0);
    ashlar("policy set /shared/f mirror-2").expect(0, "now uses mirror-2");
    assertFalse(ashlar("stat /shared/f").output().contains("rs-2-1"));
    ashlar("get /shared/.snapshots/s/f $D/frozen").expect(0);
    assertArrayEquals(content, Files.readAllBytes(dir.resolve("frozen")));
  }

  @Test
  void dataFromBeforeTlsIsReadMovedCheckedAndBackedUp() throws IOException {
    ashlar("server drain server-1 --wait").expect(0);
    ashlar("get /f $D/back").expect(0);
    assertArrayEquals(content, Files.readAllBytes(dir.resolve("back")));
    ashlar("fsck --verify").expect(0);
    ashlar("metadata backup $D/backup").expect(0);
  }

  @Test
  void reportsTakeJson() {
    ashlar("policy default --json").expect(0, "\"policy\": \"rs-2-1\"");
    ashlar("metadata status --json").expect(0, "\"waiting\": false");
    ashlar("server ok-to-stop --json").expect(1, "\"ok\": false", "127.0.0.1");
    issue("gone", "--role client");
    ashlar("security revoke gone").expect(1, "never seen", "--yes");
    assertFalse(ashlar("security revoked").output().contains("gone"));
    ashlar("security revoke gone --yes").expect(0);
    ashlar("security revoked --json").expect(0, "\"name\": \"gone\"");
  }

  @Test
  void unusableSettingsAreAcceptedWithAWarning() {
    assertEquals(new CommandResult(0, ""), ashlar("mkdir --policy rs-2-1 /narrow"));
    ashlar("mkdir --policy rs-8-4 /wide").expect(0, "warning", "12 disks");
    assertEquals(new CommandResult(0, ""), ashlar("quota set /wide --bytes 100k"));
    ashlar("quota set /wide --bytes 100").expect(0, "warning", "100 bytes");
    ashlar("quota rm /wide").expect(0);
    ashlar("volume create tiny 1024").expect(0, "warning", "1024 bytes");
    ashlar("volume rm tiny").expect(0);
  }

  @Test
  void nioProviderTakesCredentials() throws IOException {
    URI uri = URI.create("ashlar://" + settings.address() + "/");
    try (FileSystem fs =
        FileSystems.newFileSystem(uri, Map.of("credentials", directory.credentials("admin")))) {
      assertArrayEquals(content, Files.readAllBytes(fs.getPath("/f")));
    }
  }

  @Test
  void refusedCommandsFailWithoutRetrying() throws IOException {
    PeerIdentity holder = PeerIdentity.of("a", IdentityRole.ADMIN);
    CertificateAuthority.create(dir.resolve("ca2")).issue(holder, dir.resolve("foreign"));
    ca.issue(holder, List.of(), Duration.ofHours(-1), dir.resolve("expired"));
    Map<String, String> reasons =
        Map.of(
            "",
            "requires a TLS certificate",
            "$D/foreign",
            "another CA",
            "$D/expired",
            "expired at");
    for (String command :
        List.of(
            "ls /",
            "mkdir /d",
            "status",
            "health",
            "wait-healthy",
            "volume list",
            "ls --stale /",
            "fsck",
            "watch /",
            "metadata backup $D/refused")) {
      reasons.forEach((credentials, reason) -> {
        CommandResult result = ashlar(command + " --credentials=" + credentials);
        assertNotEquals(0, result.exit());
        assertTrue(result.output().contains(reason), command + ": " + result.output());
        assertFalse(result.output().contains("within"), command + ": " + result.output());
      });
    }
  }

  @Test
  void healthFollowsCertificatesThatAreRenewedWhileRunning() throws InterruptedException {
    List<String> names = List.of("master-1", "master-2", "master-3", "server-2");
    names.forEach(
        name -> ashlar("security renew $D/ca $D/credentials/" + name + " --days 2").expect(0));
    awaitHealth(text -> names.stream().allMatch(name -> text.contains(name + "' expires at")));
    names.forEach(
        name -> ashlar("security renew $D/ca $D/credentials/" + name + " --days 365").expect(0));
    awaitHealth(text -> text.contains("tolerates") && !text.contains("CERTIFICATE_EXPIRING"));
    ashlar("put $D/f /renewed").expect(0);
  }

  @Test
  void authorityIsReplacedStepByStep() throws Exception {
    ashlar("security init $D/new").expect(0);
    String first = Files.readString(dir.resolve("ca/ca.pem"));
    String second = Files.readString(dir.resolve("new/ca.pem"));
    issue("moved", "--role admin");
    Files.writeString(dir.resolve("ca/ca.pem"), first + second);
    settings
        .masterNames()
        .forEach(name -> ashlar("security renew $D/ca $D/credentials/" + name).expect(0));
    Files.writeString(dir.resolve("new/ca.pem"), second + first);
    ashlar("security renew $D/new $D/credentials/moved").expect(0);
    while (ashlar("ls / --credentials $D/credentials/moved").exit() != 0) {
      Thread.sleep(100);
    }
    ashlar("ls /").expect(0);
  }

  @Test
  void nbdClientsNeedTlsAndStayWithinTheirLimits() throws Exception {
    assumeTrue(
        "true".equals(System.getenv("CI")) || shell("type nbdcopy qemu-io").exit() == 0,
        "needs libnbd-bin and qemu-utils");
    ashlar("volume create v 3m").expect(0);
    ashlar("volume create v2 3m").expect(0);
    issue("gateway", "--role client");
    issue("vm", "--role client --volume v");
    issue("reader", "--role client --read-only");
    issue("user", "--role client --uid 5 --gid 5");
    issue("tree", "--role client --path /home");
    try (AshlarFileSystem limited =
        AshlarFileSystem.connect(
            ClientConfig.of(settings.address()), Credentials.load(directory.credentials("vm")))) {
      ClusterStatus status = limited.admin().status(); // tells its gateway whether to defragment
      assertEquals(status.leader(), status.answeredBy());
      assertFalse(status.servers().isEmpty());
    }
    ca.issue(
        PeerIdentity.of("old", IdentityRole.CLIENT),
        List.of(),
        Duration.ofHours(-1),
        directory.credentials("old"));
    Files.copy(
        dir.resolve("ca/ca.pem"),
        Files.createDirectory(directory.credentials("none")).resolve("ca-cert.pem"));
    Credentials gateway = Credentials.load(directory.credentials("gateway"));
    InetSocketAddress address =
        new InetSocketAddress(InetAddress.getLoopbackAddress(), Ports.free());
    BinaryOperator<String> uri =
        (volume, holder) ->
            "'nbds://localhost:%s/%s?tls-certificates=credentials/%s'"
                .formatted(address.getPort(), volume, holder);
    try (AshlarFileSystem fs =
            AshlarFileSystem.connect(ClientConfig.of(settings.address()), gateway);
        NbdServer _ =
            NbdServer.start(
                address,
                new VolumeExports(
                    new VolumeService(fs, RealWorld.INSTANCE, "test", Duration.ofMinutes(1)),
                    false,
                    32 << 20),
                NbdServer.STALL_TIMEOUT,
                gateway)) {
      shell("nbdcopy --flush f " + uri.apply("v", "vm")).expect(0);
      shell("nbdcopy " + uri.apply("v", "reader") + " - | cmp - f").expect(0);
      shell("nbdcopy f " + uri.apply("v", "reader")).expect(1, "read-only");
      assertEquals(
          "export=\"v\":\n",
          shell("nbdinfo --list " + uri.apply("", "vm") + " | grep ^export").output());
      for (String holder : List.of("vm", "user", "tree", "old", "none")) {
        shell("nbdinfo --size " + uri.apply("v2", holder)).expect(1);
      }
      shell("qemu-io -c quit nbd://127.0.0.1:" + address.getPort() + "/v")
          .expect(1, "requires TLS");
      revokeWhileConnected(
          "qemu-io --object tls-creds-x509,id=t,endpoint=client,dir=credentials/vm --image-opts driver=nbd,host=127.0.0.1,export=v,tls-creds=t,port="
              + address.getPort(),
          gateway);
    }
  }

  private void revokeWhileConnected(String qemu, Credentials gateway) throws Exception {
    Process vm = spawn("exec " + qemu);
    try {
      vm.outputWriter().append("write 0 1M\n").flush();
      String written = vm.inputReader().readLine();
      assertTrue(written.contains("wrote 1048576"), written);
      ashlar("security revoke vm --yes").expect(0);
      while (gateway.peers().connected().stream().anyMatch(peer -> peer.name().equals("vm"))) {
        Thread.sleep(50);
      }
      shell(qemu + " -c quit").expect(1, "is revoked");
      vm.outputWriter().append("read 0 4k\n").close();
      assertTrue(vm.inputReader().lines().anyMatch(line -> line.contains("read failed")));
    } finally {
      vm.destroyForcibly();
    }
  }

  private Process spawn(String line) throws IOException {
    return new ProcessBuilder("timeout", "60", "bash", "-c", line)
        .directory(dir.toFile())
        .redirectErrorStream(true)
        .start();
  }

  private CommandResult shell(String line) throws Exception {
    Process process = spawn(line);
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    return new CommandResult(process.waitFor(), output);
  }
}
