package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenMode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.torture.Await;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.attachment.Attacher;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.hosting.VolumeConnection;
import dev.ashlar.volume.hosting.VolumeHost;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalLong;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Volumes that move between gateways, on purpose and after failures. */
@NullMarked
@Tag("extended")
@ExtendWith(SharedCluster.class)
class VolumeHandoverTest {
  private static final long MEMORY = 32 << 20;

  private static LocalCluster cluster;
  private VolumeRig rig;
  private AshlarFileSystem fs;

  @BeforeAll
  static void startCluster(LocalCluster shared) throws IOException {
    VolumeRig.requireClients();
    cluster = shared;
  }

  @BeforeEach
  void connect(@TempDir Path dir) throws AshlarException {
    rig = new VolumeRig(cluster, dir);
    fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()));
  }

  @AfterEach
  void disconnect() {
    rig.close();
    fs.close();
  }

  private VolumeService volumes(String process) {
    return new VolumeService(fs, RealWorld.INSTANCE, process, Duration.ofMinutes(1));
  }

  private VolumeInfo info(String volume) throws AshlarException {
    return volumes("test").info(VolumeRef.parse(volume));
  }

  private VolumeConnection connect(String gateway, String volume) throws AshlarException {
    return new VolumeHost(volumes(gateway), MEMORY, true)
        .connect(VolumeRef.parse(volume), false, VolumeClients.named("client of " + gateway));
  }

  private static void write(VolumeConnection client, long offset, byte[] bytes)
      throws AshlarException {
    client.beforeChange();
    client.device().write(offset, ByteBuffer.wrap(bytes));
  }

  private static byte[] read(VolumeConnection client, long offset, int length)
      throws AshlarException {
    byte[] bytes = new byte[length];
    client.device().read(offset, ByteBuffer.wrap(bytes));
    return bytes;
  }

  /**
   * Starts qemu-io with the settings of a virtual machine: it reconnects, and flushes only on
   * request.
   */
  private VolumeRig.Job qemu(String socket, String volume) throws IOException {
    VolumeRig.Job client =
        rig.background(
            "exec qemu-io -t none --image-opts driver=nbd,server.type=unix,server.path=$PWD/%s,export=%s,reconnect-delay=60"
                .formatted(socket, volume));
    client.awaitOutput("qemu-io>");
    return client;
  }

  private static void assertNoFailure(VolumeRig.Job client) throws IOException {
    assertFalse(client.output().contains("failed"), client.output());
  }

  @Test
  void aReaderElsewhereSeesEveryAcknowledgedWriteWhileTheLogIsCleaned() throws IOException {
    rig.volume("create followed 8m");
    SplittableRandom random = new SplittableRandom(1);
    byte[] model = new byte[8 << 20];
    long written = 0;
    try (VolumeConnection reader = connect("b", "followed");
        VolumeConnection writer = connect("a", "followed")) {
      assertNull(info("followed").servedBy());
      for (int i = 0; i < 100; i++) {
        byte[] bytes = new byte[1 + random.nextInt(i % 3 == 0 ? 6 << 20 : 8192)];
        int offset = random.nextInt(model.length - bytes.length);
        if (i % 10 == 9) {
          writer.device().trim(offset, bytes.length);
        } else {
          random.nextBytes(bytes);
          write(writer, offset, bytes);
          written += bytes.length;
        }
        System.arraycopy(bytes, 0, model, offset, bytes.length);
        if (i % 8 < 2) {
          assertArrayEquals(model, read(reader, 0, model.length), "after change " + i);
        }
      }
      assertTrue(info("followed").storedBytes() < written - (32 << 20), "the log was punched");
      assertTrue(String.valueOf(info("followed").servedBy()).startsWith("a on "));
    }
  }

  @Test
  void onlyAFileWithoutAWriterHasAVersionLease() throws IOException {
    fs.release(fs.create(Attr.ROOT, "leased", 0644, true, ""));
    Attr file = fs.lookup(Attr.ROOT, "leased");
    assertEquals(OptionalLong.of(file.version()), fs.internal().leaseVersion(file.inode()));
    FileHandle writer = fs.open(file.inode(), OpenMode.WRITE);
    assertEquals(OptionalLong.empty(), fs.internal().leaseVersion(file.inode()));
    fs.abort(writer);
  }

  @Test
  void aReaderSeesTheFirstWriteOfEachNewWriter() throws Exception {
    rig.volume("create reopened 1m");
    AtomicInteger acknowledged = new AtomicInteger();
    int last = 5;
    try (VolumeConnection reader = connect("b", "reopened");
        ExecutorService threads = Executors.newCachedThreadPool()) {
      Future<?> writers =
          threads.submit(() -> {
            for (int value = 1; value <= last; value++) {
              try (VolumeConnection writer = connect("a", "reopened")) {
                write(writer, 0, new byte[] {(byte) value});
                acknowledged.set(value);
              }
            }
            return true;
          });
      while (!writers.isDone()) {
        int known = acknowledged.get();
        assertTrue(read(reader, 0, 1)[0] >= known, "a read missed write " + known);
      }
      assertEquals(true, writers.get());
      assertEquals(last, read(reader, 0, 1)[0]);
    }
  }

  @Test
  void concurrentReadersSeeEveryWriteThatAnotherGatewayHasAcknowledged() throws Exception {
    rig.volume("create counter 1m");
    AtomicInteger acknowledged = new AtomicInteger();
    AtomicInteger reads = new AtomicInteger();
    int last = 40;
    try (VolumeConnection reader = connect("b", "counter");
        VolumeConnection writer = connect("a", "counter");
        ExecutorService threads = Executors.newCachedThreadPool()) {
      Callable<Boolean> follow =
          () -> {
            for (int known = 0; known < last; known = acknowledged.get()) {
              assertTrue(read(reader, 0, 1)[0] >= known, "a read missed write " + known);
              reads.incrementAndGet();
            }
            return true;
          };
      List<Future<Boolean>> readers =
          Stream.generate(() -> threads.submit(follow)).limit(4).toList();
      try {
        for (int value = 1; value < last; value++) {
          write(writer, 0, new byte[] {(byte) value});
          acknowledged.set(value);
          int wanted = reads.get() + 20; // enough for the gateway to find the log unchanged
          Await.until("the readers make progress", VolumeRig.LIMIT, () -> reads.get() > wanted);
        }
      } finally {
        acknowledged.set(last);
      }
      for (Future<Boolean> each : readers) {
        assertTrue(each.get());
      }
    }
  }

  /**
   * Once a read has found the log unchanged, a gateway reads optimistically and checks with the
   * leader afterwards.
   */
  @Test
  void aReaderOfAQuietVolumeSeesTheNextWriteAndTheNextGrowth() throws IOException {
    rig.volume("create quiet 1m");
    try (VolumeConnection reader = connect("b", "quiet")) {
      for (byte value = 1; value <= 3; value++) {
        try (VolumeConnection writer = connect("a", "quiet")) {
          write(writer, 0, new byte[] {value});
        }
        for (int i = 0; i < 3; i++) {
          assertArrayEquals(new byte[] {value}, read(reader, 0, 1));
        }
      }
      volumes("a").resize(VolumeRef.parse("quiet"), 2 << 20, false);
      assertArrayEquals(new byte[1], read(reader, 1 << 20, 1));
    }
  }

  @Test
  void aVolumeMigratesThereAndBackWhileAReaderStaysConnected() throws IOException {
    rig.volume("create moving 16m");
    rig.gateway("a");
    rig.gateway("b");
    VolumeRig.Job bystander = qemu("a", "moving");
    VolumeRig.Job source = qemu("a", "moving");
    source.type("write -P 1 0 1000", "wrote 1000");
    VolumeRig.Job target = qemu("b", "moving");
    target.type("read -P 1 0 1000", "read 1000");
    source.type("write -P 2 0 2000", "wrote 2000");
    target.type("read -P 2 0 2000", "read 2000");
    assertEquals(3, info("moving").clients().size());
    target.type("aio_write -P 3 0 3072", "read 2000"); // waits for the source to leave
    source.mustSucceed();
    target.type("aio_flush", "wrote 3072");
    bystander.type("read -P 3 0 3072", "read 3072");

    VolumeRig.Job back = qemu("a", "moving");
    target.mustSucceed();
    back.type("write -P 4 0 4000", "wrote 4000");
    bystander.type("read -P 4 0 4000", "read 4000");
    for (VolumeRig.Job client : List.of(source, target, back, bystander)) {
      assertNoFailure(client);
    }
  }

  @Test
  @Tag("slow")
  void aSecondWriterIsRefusedWithTheHoldersName() throws IOException {
    rig.volume("create contested 16m");
    VolumeRig.Job second = rig.gateway("b");
    try (VolumeConnection first = connect("the first gateway", "contested")) {
      write(first, 0, new byte[] {1});
      rig.mustFail("qemu-io -f raw -c 'write 0 4k' $(uri b contested)", "not permitted");
      second.awaitOutput("is attached by the first gateway");
      write(first, 1, new byte[] {2});
      assertArrayEquals(new byte[] {1, 2, 0}, read(first, 0, 3));
    }
  }

  @Test
  void aRestartedGatewayTakesOverAtOnceAndHasEveryAcknowledgedWrite() throws IOException {
    rig.volume("create restarted 16m");
    rig.volume("create witness 16m");
    VolumeRig.Job gateway = rig.gateway("a");
    VolumeRig.Job client = qemu("a", "restarted");
    qemu("a", "witness").type("write 0 512", "wrote 512");
    client.type("write -P 1 0 1000", "wrote 1000");
    gateway.signal("KILL");
    gateway.awaitExit();

    rig.gateway("a");
    client.type("write -P 2 4096 2000", "wrote 2000");
    assertNotNull(info("witness").servedBy(), "the dead gateway's leases have not expired yet");
    client.type("read -P 1 0 1000", "read 1000");
    assertNoFailure(client);
    assertEquals(1, info("restarted").clients().size());
    Await.until(
        "the dead gateway's clients are no longer listed",
        VolumeRig.LIMIT,
        () -> rig.volume("info witness").matches("(?s).*Clients: +0\n.*"));
  }

  @Test
  @Tag("slow")
  void largeWritesWhoseCommitsOverlapSurviveAKill() throws IOException {
    rig.volume("create large 96m");
    VolumeRig.Job gateway = rig.gateway("a");
    rig.sh(
        """
        head -c 96M /dev/urandom > image
        nbdcopy --connections=1 --request-size=1048576 --requests=16 image $(uri a large)
        """);
    gateway.signal("KILL");
    gateway.awaitExit();
    rig.gateway("a");
    rig.sh("nbdcopy $(uri a large) - | cmp image");
  }

  @Test
  @Tag("slow")
  void aLiveGatewayKeepsItsLeaseWhenAnotherBindsItsDeletedSocket() throws IOException {
    rig.volume("create kept 16m");
    VolumeRig.Job first = rig.gateway("a");
    VolumeRig.Job client = qemu("a", "kept");
    client.type("write -P 1 0 1000", "wrote 1000");
    rig.sh("rm a");
    rig.gateway("a");
    VolumeRig.Job other = qemu("a", "kept");
    other.type("aio_write -P 2 0 4096\nread 8k 512", "qemu-io> qemu-io>");
    client.type("write -P 1 0 2000", "wrote 2000");
    assertTrue(
        rig.volume("info kept")
            .matches("(?s).*Served by:[^\n]*pid " + first.process().pid() + ".*"));
    assertFalse(other.output().contains("wrote"), other.output());
  }

  @Test
  void aClientThatHasOnlyReadIsListedAndKeepsItsVolume() throws IOException {
    rig.volume("create opened 16m");
    rig.volume("snapshot opened@s");
    rig.gateway("a");
    VolumeRig.Job client = qemu("a", "opened");
    rig.background("exec qemu-io -r -f raw $(uri a opened@s)").awaitOutput("qemu-io>");
    assertTrue(rig.volume("info opened").matches("(?s).*local user .* through ashlar nbd at .*"));
    assertTrue(rig.volume("info --json opened@s").contains("\"readOnly\": true"));
    rig.volumeFails("rollback opened@s", 1, "is attached by ashlar nbd");
    client.mustSucceed();
    rig.volume("rollback opened@s");
    assertEquals(List.of(), info("opened").clients());
  }

  @Test
  void aForcedDetachSticksAlthoughTheClientReconnects() throws IOException {
    rig.volume("create forced 16m");
    VolumeRig.Job gateway = rig.gateway("a");
    VolumeRig.Job client = qemu("a", "forced");
    client.type("write -P 1 0 1000", "wrote 1000");
    rig.volumeFails("detach forced", 2, "--force");
    String advice = rig.tryVolume("detach --force forced", new byte[0]).mustSucceed().err();
    String guest = info("forced").fenced().getFirst().client();
    assertTrue(advice.contains("ashlar volume unfence forced " + guest), advice);
    gateway.awaitOutput("Disconnecting the clients of forced");
    client.type("write -P 2 0 2000", "write failed: Operation not permitted");
    assertNull(info("forced").servedBy());
    try (VolumeConnection successor = connect("b", "forced")) {
      assertArrayEquals(new byte[] {1, 0}, read(successor, 999, 2));
      write(successor, 0, new byte[] {3});
    }
    client.type("read -P 3 0 1", "read 1/1");
    client.awaitExit();
    rig.mustFail("qemu-io -f raw -c 'write 0 4k' $(uri a forced)", "not permitted");
    rig.volume("unfence forced " + guest);
    rig.sh("qemu-io -f raw -c 'write 0 4k' $(uri a forced)");
    rig.volume("rm forced");
  }

  @Test
  void aForcedDetachSticksIfTheClientReconnectsAfterItsSuccessorHasLeft() throws IOException {
    rig.volume("create late 16m");
    VolumeRig.Job gateway = rig.gateway("a");
    VolumeRig.Job client = qemu("a", "late");
    client.type("write -P 1 0 1000", "wrote 1000");
    rig.volume("detach --force late");
    gateway.awaitOutput("Disconnecting the clients of late");
    try (VolumeConnection successor = connect("b", "late")) {
      write(successor, 0, new byte[] {3});
    }
    client.type(
        "write -P 2 0 2000", "write failed: Operation not permitted"); // reconnects only now
  }

  @Test
  void aPausedGatewayStoresNothingAfterAForcedDetach() throws IOException {
    rig.volume("create paused 16m");
    VolumeRig.Job gateway = rig.gateway("a");
    VolumeRig.Job client = qemu("a", "paused");
    client.type("write -P 1 0 1000", "wrote 1000");
    gateway.signal("STOP");
    rig.volume("detach --force paused");
    try (VolumeConnection successor = connect("b", "paused")) {
      byte[] bytes = new byte[1000];
      Arrays.fill(bytes, (byte) 2);
      write(successor, 0, bytes);
    }
    client.type("write -P 3 0 2000", "wrote 1000"); // queued in the socket
    gateway.signal("CONT");
    client.awaitOutput("write failed: Operation not permitted");
    client.type("read -P 2 0 1000", "read 1000");
    assertFalse(client.output().contains("verification failed"), client.output());
  }

  @Test
  @Tag("slow")
  void aWriteThatWaitedInAPausedGatewayDoesNotUndoALaterOne() throws IOException {
    rig.volume("create overtaken 16m");
    VolumeRig.Job paused = rig.gateway("a");
    VolumeRig.Job client = rig.background("exec qemu-io -f raw $(uri a overtaken)"); // no reconnect
    client.type("read 0 512", "read 512");
    rig.gateway("b");
    paused.signal("STOP");
    long stoppedNs = System.nanoTime();
    client.type("write -P 1 0 4096", "read 512"); // queued in the socket
    rig.sh("qemu-io -f raw -c 'write -P 2 0 4k' $(uri b overtaken)");
    Await.until(
        "the pause counts",
        VolumeRig.LIMIT,
        () -> System.nanoTime() - stoppedNs > Duration.ofSeconds(3).toNanos());
    paused.signal("CONT");

    client.awaitExit();
    rig.sh("qemu-io -f raw -c 'read -P 2 0 4k' $(uri b overtaken)");
  }

  @Test
  @Tag("slow")
  void theBackgroundCleanerNeitherDelaysAWriterNorFencesAnIdleOne() throws IOException {
    rig.volume("create cleaned 16m");
    VolumeRig.Job gateway = rig.gateway("a");
    VolumeRig.Job client = rig.background("exec qemu-io -f raw $(uri a cleaned)"); // no reconnect
    client.type("write -P 1 0 1000", "wrote 1000");
    gateway.signal("STOP");
    VolumeRef name = VolumeRef.parse("cleaned");
    Attacher attacher = volumes("background cleaner").attacher();
    long log = attacher.catalog().get(name).inode();
    Await.until("the lease has expired", VolumeRig.LIMIT, () -> info("cleaned").servedBy() == null);
    AttachedVolume cleaner =
        attacher.attach(
            name,
            new Retry(RealWorld.INSTANCE, VolumeRig.LIMIT)
                .call(() ->
                    attacher
                        .leases()
                        .tryClean(name, log)
                        .orElseThrow(() ->
                            new AshlarException(
                                ErrorCode.RETRY, "The cluster's own cleaner has it"))));
    gateway.signal("CONT");
    client.type("write -P 1 1000 2000", "wrote 2000");
    client.type("read -P 1 0 3000", "read 3000");
    assertNoFailure(client);
    assertThrows(
        AshlarException.class,
        () -> {
          try (cleaner) {
            cleaner.write(0, ByteBuffer.allocate(1));
          }
        });
  }
}
