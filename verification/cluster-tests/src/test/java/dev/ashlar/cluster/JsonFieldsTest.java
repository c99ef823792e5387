package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.sun.net.httpserver.HttpServer;
import dev.ashlar.block.mapping.MappedDevices;
import dev.ashlar.block.nbd.NbdClient;
import dev.ashlar.block.nbd.NbdServer;
import dev.ashlar.block.nbd.OpenExport;
import dev.ashlar.block.nbd.VolumeExports;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.host.notify.RunningNotifier;
import dev.ashlar.maintenance.BackgroundReclamation;
import dev.ashlar.maintenance.Worker;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.server.MasterServer;
import dev.ashlar.monitor.HttpSettings;
import dev.ashlar.monitor.Monitor;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.disk.Drive;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.WorkShare;
import dev.ashlar.torture.Await;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.hosting.VolumeHost;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import tools.jackson.jr.ob.JSON;

/** Each command of JSON.md prints the fields that the page documents for it. */
@Tag("extended")
class JsonFieldsTest extends DamageFixture {
  private static final Duration LIMIT = Duration.ofSeconds(20);
  private static final InetSocketAddress LOOPBACK =
      new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);

  /** An object that this test cannot provoke. The components of its record stand in for it. */
  private record Unprovoked(String command, String prefix, Class<? extends Record> type) {}

  private static final List<Unprovoked> UNPROVOKED =
      List.of(
          // A drive needs a block device below the test's directory, and SMART needs real hardware.
          new Unprovoked("disk list", "drives.", Drive.class),
          new Unprovoked("disk list", "drives.smart.", Drive.Smart.class),
          // Mapping a volume needs root.
          new Unprovoked("volume mapped", "", MappedDevices.Row.class));

  /** The documented fields of the commands that have not been checked yet. */
  private final Map<String, Set<String>> unchecked = new TreeMap<>();

  @Test
  void everyCommandPrintsItsDocumentedFields() throws Exception {
    unchecked.putAll(JsonReference.fieldsByCommand());
    cluster = new InProcessCluster(home.resolve("cluster"), 1, 3);
    cluster.secure();
    cluster.layout(2, "rs-2-1");
    MasterServer master = cluster.startMaster(1);
    cluster.start();
    fs = cluster.connect();
    loss = new ChunkLoss(cluster, fs);
    // Unlike ASHLAR_CLUSTER, this file keeps doctor from probing the host's network interface.
    String settings =
        "cluster=%s%ncredentials=%s%n".formatted(cluster.address(), fs.credentials().directory());
    local("config/ashlar/client.conf", settings.getBytes(UTF_8));
    fs.admin().announce("s3", "a test");

    MasterConfig config = master.config();
    HttpServer webhook = HttpServer.create(LOOPBACK, 0); // has no handler, so deliveries fail
    webhook.start();
    try (var _ =
        new RunningNotifier(
            true, config.name(), cluster::addresses, config.credentials(), config.dir())) {
      // The first delivery, about the single master, takes seconds. The other checks run meanwhile.
      run("notify add --webhook http://127.0.0.1:" + webhook.getAddress().getPort() + "/");
      checkFiles();
      checkWatch();
      checkVolumes();
      checkAccess();
      checkReplication();
      checkServices(master);
      checkCluster();
      checkDamage();
      checkDrain();
      check("notify list", "");
    } finally {
      webhook.stop(0);
    }
    assertEquals(Set.of(), unchecked.keySet(), "Documented commands that the test does not run");
  }

  private void checkFiles() throws IOException {
    local("tree/file", bytes(2 << 20));
    check("sync", home.resolve("tree") + " :/tree");
    run("snapshot create /tree@old");
    try (PosixFileSystem posix = new PosixFileSystem(fs)) {
      long tree = fs.resolve("/tree").attr().inode();
      posix.mknod(tree, "device", NodeType.CHARACTER_DEVICE, 0600, 1, new Owner(0, 0));
    }
    run("snapshot schedule /tree --every 1h");
    check("ls", "/tree");
    check("stat", "/tree/file /tree/device");
    check("du", "/tree");
    check("policy get", "/tree");
    check("snapshot diff", "/tree@old");
    checkAll("snapshot list", "snapshot schedule", "quota list");

    FileHandle journaled = FixtureJournal.create(fs);
    check("journal list", "");
    fs.abort(journaled);
  }

  private void checkWatch() {
    var watch =
        CompletableFuture.supplyAsync(
            () -> run("watch --count 1 /tree"), Thread::startVirtualThread);
    Await.until(
        "the watch to see a change",
        LIMIT,
        () -> {
          fs.mkdirs("/tree/" + random.nextLong(), 0755);
          return watch.isDone();
        });
    assertEquals(List.of(), missing("watch", watch.join()), watch.join());
    unchecked.remove("watch");
  }

  private void checkVolumes() throws IOException {
    run("volume import " + local("image", bytes(1 << 20)) + " vm");
    run("volume snapshot vm@old");
    run("volume create removed 1m");
    run("volume rm removed");
    String error = attempt("volume create vm 1m --json").err().lines().toList().getLast();
    assertEquals(List.of(), missing("Errors", error), error);
    unchecked.remove("Errors");

    VolumeService volumes = new VolumeService(fs, RealWorld.INSTANCE, "test", LIMIT);
    VolumeHost host = new VolumeHost(volumes, 32 << 20, true);
    try (var _ = host.connect(VolumeRef.parse("vm"), false, VolumeClients.named("fenced"))) {
      run("volume detach --force vm");
    }
    UnixDomainSocketAddress socket = UnixDomainSocketAddress.of(home.resolve("nbd"));
    try (var _ = NbdServer.start(socket, new VolumeExports(volumes, false, 32 << 20), LIMIT);
        SocketChannel channel = SocketChannel.open(socket)) {
      NbdClient client = new NbdClient(LIMIT);
      OpenExport export = OpenExport.negotiate(channel, "vm");
      Thread.startVirtualThread(() -> assertThrows(IOException.class, () -> client.serve(export)));
      client.write(0, ByteBuffer.wrap(bytes(4096)));
      client.flush();
      check("volume info", "vm");
      checkAll("volume list", "volume list --removed", "volume mapped");
      run("volume snapshot vm@new");
    }
    check("volume diff", "vm@old vm@new");
  }

  private void checkAccess() {
    run("s3 bucket create photos");
    check(
        "s3 key create",
        "key --bucket photos --prefix a --no-delete --expires 1d --owner 1000:1000");
    run("security revoke gone --yes");
    checkAll("s3 bucket list", "s3 key list", "security list", "security revoked");
  }

  private void checkReplication() {
    run("mkdir /source");
    run(
        "replicate /source --as /copy --to %s --to-credentials %s"
            .formatted(cluster.address(), fs.credentials().directory()));
    check("replication list", "");
    check("replication status", "/source");
  }

  private void checkServices(MasterServer master) throws IOException {
    put(fs, "/scratch/file", "mirror-1", bytes(SLICE));
    run("acknowledge NO_REDUNDANCY /scratch");
    try (Monitor monitor =
            new Monitor(
                new HttpSettings(LOOPBACK, List.of("127.0.0.1")),
                master.config().credentials(),
                "test",
                1);
        Worker worker = InProcessCluster.worker(master)) {
      monitor.addMaster(master.config(), master);
      // This job reports progress, and counts the volumes for health.
      worker.runEverywhere(
          "volume-cleaner",
          64 << 20,
          (files, _) -> new BackgroundReclamation(files, () -> WorkShare.ALL));
      checkAll("console", "jobs", "health");
    }
  }

  private void checkCluster() {
    checkAll("status", "df", "df --history", "events", "doctor", "masters list");
    checkAll("metadata status", "policy default", "scrub status");
    check("upgrade", "--status");
    check("server ok-to-stop", "server-1");
    check("risk", "--lose server=server-1 --lose server=server-2 --lose server=server-3");
  }

  private void checkDamage() throws Exception {
    put(fs, "/buckets/photos/lost", "mirror-2", bytes(2 << 20));
    loss.destroy(fs.resolve("/buckets/photos/lost").attr(), 0);
    run("volume import " + home.resolve("image") + " damaged");
    Attr log = fs.resolve("/.volumes/damaged").attr();
    loss.destroy(log, log.size() / 2);
    check("fsck", "");
  }

  private void checkDrain() {
    run("server drain server-3 --force");
    checkAll("server list", "disk list");
  }

  private void checkAll(String... commands) {
    Stream.of(commands).forEach(command -> check(command, ""));
  }

  /** Repeats the command, because some fields appear only after a heartbeat or a report. */
  private void check(String command, String arguments) {
    String line = command + " --json " + arguments;
    Shell.Result[] last = {attempt(line)};
    assertFalse(last[0].out().isBlank(), line + ": " + last[0].err());
    try {
      Await.until(
          "the fields of " + command,
          LIMIT,
          () -> {
            if (missing(command, last[0].out()).isEmpty()) {
              return true;
            }
            Shell.Result again = attempt(line);
            if (!again.out().isBlank()) { // a command that creates something works only once
              last[0] = again;
            }
            return false;
          });
    } catch (AssertionError e) {
      throw new AssertionError(
          line + " lacks " + missing(command, last[0].out()) + ": " + last[0], e);
    }
    unchecked.remove(command);
  }

  private List<String> missing(String command, String output) {
    Set<String> documented = unchecked.getOrDefault(command, Set.of());
    assertFalse(documented.isEmpty(), "JSON.md has no fields for " + command);
    Set<String> paths = new TreeSet<>();
    collect("", JSON.std.anyFrom(output), paths);
    for (Unprovoked object : UNPROVOKED) {
      if (object.command().equals(command)) {
        for (RecordComponent component : object.type().getRecordComponents()) {
          paths.add(object.prefix() + component.getName());
        }
      }
    }
    return documented.stream().filter(field -> !JsonReference.occurs(field, paths)).toList();
  }

  /** Adds the path of each field. Arrays do not appear in a path. */
  private static void collect(String prefix, Object value, Set<String> paths) {
    if (value instanceof List<?> array) {
      array.forEach(element -> collect(prefix, element, paths));
    } else if (value instanceof Map<?, ?> object) {
      object.forEach((name, member) -> {
        paths.add(prefix + name);
        collect(prefix + name + ".", member, paths);
      });
    }
  }

  private String run(String line) {
    return attempt(line).mustSucceed().out();
  }

  private Shell.Result attempt(String line) {
    Map<String, String> environment =
        Map.of(
            "ASHLAR_MAPPINGS", home.resolve("mappings").toString(),
            "XDG_CONFIG_HOME", home.resolve("config").toString());
    return CommandRun.of(environment, new byte[0], line.strip().split(" ", -1)).asText();
  }
}
