package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.block.nbd.NbdClient;
import dev.ashlar.block.nbd.NbdServer;
import dev.ashlar.block.nbd.OpenExport;
import dev.ashlar.block.nbd.VolumeExports;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.PosixRequest;
import dev.ashlar.protocol.message.VolumeRequest;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcSender;
import dev.ashlar.torture.Await;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.hosting.VolumeConnection;
import dev.ashlar.volume.hosting.VolumeHost;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What idle volumes and discards of unwritten space cost the leader. */
@NullMarked
@Tag("extended")
class IdleVolumeTest extends VolumeClusterFixture {
  /** A process sends these however many volumes it serves. */
  private static final Set<String> PER_PROCESS = Set.of("Renew", "GetSpace", "GetStatus");

  /** A gateway that records its requests to the masters and the scans of its cleaners. */
  private final class Gateway {
    final Queue<String> requests = new ConcurrentLinkedQueue<>();

    /** Those that the test's own thread has caused. */
    final Queue<Object> requestsOfTest = new ConcurrentLinkedQueue<>();

    final AtomicInteger scans = new AtomicInteger();
    final CompletableFuture<Boolean> resumed = new CompletableFuture<>();
    final VolumeService own;
    final VolumeHost host;
    volatile boolean missesEvents;
    volatile boolean stallsWrites;

    Gateway() throws AshlarException {
      RpcClient toMasters = own(new RpcClient("test-to-master", Role.MASTER));
      RpcClient toServers = own(new RpcClient("test-to-server", Role.CHUNK_SERVER));
      Thread test = Thread.currentThread();
      RpcSender recording =
          (address, message, payload, timeout) -> {
            requests.add(message.getClass().getSimpleName());
            if (Thread.currentThread().equals(test)) {
              requestsOfTest.add(
                  message instanceof MasterRequest.Submit submit
                      ? submit.command().unguarded()
                      : message);
            }
            var reply = toMasters.send(address, message, payload, timeout);
            return message instanceof PosixRequest.ReadChanges
                ? reply.thenCompose(page -> {
                  if (!missesEvents) {
                    return CompletableFuture.completedFuture(page);
                  }
                  page.close();
                  return new CompletableFuture<>();
                })
                : reply;
          };
      World world =
          (World)
              Proxy.newProxyInstance(
                  getClass().getClassLoader(),
                  new Class<?>[] {World.class},
                  (_, method, arguments) -> {
                    if (method.getName().equals("nanoTime") && isScanning()) {
                      scans.incrementAndGet();
                    }
                    if (method.getName().equals("nanoTime") && stallsWrites && isInWrite()) {
                      resumed.join();
                    }
                    return method.invoke(RealWorld.INSTANCE, arguments);
                  });
      AshlarFileSystem client =
          own(
              AshlarFileSystem.connect(
                  ClientConfig.of(cluster.address()), RealWorld.INSTANCE, recording, toServers));
      own = new VolumeService(client, world, "gateway", Duration.ofSeconds(30));
      host = new VolumeHost(own, 32 << 20, true);
    }

    VolumeConnection map(VolumeRef name, AttachmentRow.Mode mode, long permit) throws Exception {
      return VolumeClients.map(own, host, name, mode, permit);
    }

    private static boolean isScanning() {
      return Thread.currentThread().getName().startsWith("volume-cleaner-")
          && StackWalker.getInstance()
              .walk(frames -> frames.limit(8).map(StackWalker.StackFrame::getMethodName).toList())
              .containsAll(List.of("scan", "hasNoWrites"));
    }

    private static boolean isInWrite() {
      return StackWalker.getInstance()
          .walk(frames -> frames.map(StackWalker.StackFrame::getMethodName).toList())
          .containsAll(List.of("change", "retryQuery"));
    }

    Map<String, Long> volumeRequests() {
      return requests.stream()
          .filter(request -> !PER_PROCESS.contains(request))
          .collect(Collectors.groupingBy(request -> request, Collectors.counting()));
    }

    /** Waits for so many lease renewals in a row, 3 s apart, with at most one other request. */
    void awaitRest(int renewals) {
      requests.clear();
      scans.set(0);
      Await.until(
          "the volumes rest",
          Duration.ofSeconds(40),
          () -> {
            if (scans.getAndSet(0) > 0
                || volumeRequests().values().stream().mapToLong(Long::longValue).sum() > 1) {
              requests.clear();
            }
            return requests.stream().filter("Renew"::equals).count() > renewals;
          });
    }
  }

  private VolumeRef create(String name) throws IOException {
    volumes.create(VolumeRef.parse(name), 1 << 20, "");
    return VolumeRef.parse(name);
  }

  private long link(String name) throws AshlarException {
    return fs.symlink(Attr.ROOT, name, "node").inode();
  }

  private VolumeConnection written(VolumeConnection connection) throws AshlarException {
    write(own(connection), 1);
    return connection;
  }

  @Test
  void idleVolumesSendNothingAndStillFollowEveryChange() throws Exception {
    Gateway idle = new Gateway();
    Gateway other = new Gateway();
    VolumeRef grown = create("grown");
    VolumeRef detached = create("detached");
    VolumeRef shared = create("shared");
    VolumeRef moved = create("moved");
    VolumeRef busy = create("written");
    volumes.snapshot(VolumeRef.parse("grown@one"));
    VolumeConnection grownWriter =
        written(idle.host.connect(grown, false, VolumeClients.named("guest")));
    VolumeConnection grownReader =
        own(idle.host.connect(grown, false, VolumeClients.named("bystander")));
    VolumeConnection detachedWriter =
        written(idle.host.connect(detached, false, VolumeClients.named("guest")));
    VolumeConnection sharedWriter = written(idle.map(shared, AttachmentRow.Mode.SHARED, 0));
    VolumeConnection source = written(idle.map(moved, AttachmentRow.Mode.MOVABLE, 0));
    own(idle.host.connect(VolumeRef.parse("grown@one"), true, VolumeClients.named("backup")));
    own(idle.host.connect(busy, false, VolumeClients.named("bystander")));
    VolumeConnection busyWriter =
        written(other.host.connect(busy, false, VolumeClients.named("guest")));
    InProcessCluster.await("a scan", () -> idle.scans.get() > 0);

    idle.awaitRest(3);
    idle.requests.clear();
    for (int i = 0; i < 20; i++) {
      write(busyWriter, i);
      var _ = fs.getattr(volumes.identity(busy)); // commits the journal
    }
    assertTrue(idle.volumeRequests().getOrDefault("ReadChanges", 0L) <= 1, "commits wake nobody");

    volumes.resize(grown, 2 << 20, false);
    assertEquals(2 << 20, grownWriter.device().size());
    InProcessCluster.await("the reader's size", () -> grownReader.device().size() == 2 << 20);
    written(other.map(shared, AttachmentRow.Mode.SHARED, 0));
    assertEquals(1, read(sharedWriter));
    written(other.map(moved, AttachmentRow.Mode.MOVABLE, 0));
    InProcessCluster.await("the source's end", source.revoked()::isDone);
    volumes.detachByForce(detached);
    InProcessCluster.await("the disconnection", detachedWriter.revoked()::isDone);
  }

  @Test
  void writesAreFencedWithoutAnEvent() throws Exception {
    Gateway deaf = new Gateway();
    Gateway listening = new Gateway();
    VolumeRef moved = create("moved-unseen");
    VolumeRef name = create("unlinked");
    long first = link("first");
    VolumeConnection source = own(deaf.map(moved, AttachmentRow.Mode.MOVABLE, 0));
    VolumeConnection unlinked = written(deaf.map(name, AttachmentRow.Mode.SHARED, first));
    VolumeConnection told =
        written(listening.map(create("told"), AttachmentRow.Mode.SHARED, link("second")));
    listening.awaitRest(1);
    deaf.awaitRest(1);
    deaf.missesEvents = true;

    volumes
        .fences()
        .revoke(name, volumes.identity(name), new Command.Unlink(Attr.ROOT, "first"), first, false);
    fs.unlink(Attr.ROOT, "second");
    written(listening.map(moved, AttachmentRow.Mode.MOVABLE, 0));

    for (VolumeConnection fenced : List.of(unlinked, source)) {
      assertThrows(AshlarException.class, () -> write(fenced, 2));
      assertTrue(fenced.revoked().isDone());
    }
    InProcessCluster.await("the disconnection", told.revoked()::isDone);
  }

  @Test
  void readsAndWritesDoNotAskAboutTheAttachment() throws Exception {
    Gateway gateway = new Gateway();
    VolumeConnection writer =
        written(gateway.host.connect(create("in-use"), false, VolumeClients.named("guest")));
    VolumeConnection reader =
        own(gateway.host.connect(create("only-read"), false, VolumeClients.named("guest")));
    assertEquals(0, read(reader));

    gateway.requestsOfTest.clear();
    for (int i = 0; i < 100; i++) {
      write(writer, i);
      assertEquals(i, read(writer));
      assertEquals(0, read(reader));
    }
    assertEquals(
        List.of(),
        gateway.requestsOfTest.stream()
            .filter(
                request -> request instanceof VolumeRequest || request instanceof AttachmentCommand)
            .toList());
  }

  /** Such a write may wait for the space that the cleaner frees. */
  @Test
  void cleanerDoesNotRestWhileAWriteWaits() throws Exception {
    Gateway gateway = new Gateway();
    VolumeConnection guest =
        written(gateway.host.connect(create("waiting"), false, VolumeClients.named("guest")));
    gateway.stallsWrites = true;
    Future<Boolean> waiting =
        own(Executors.newSingleThreadExecutor())
            .submit(() -> {
              write(guest, 2);
              return true;
            });
    try {
      gateway.requests.clear();
      InProcessCluster.await(
          "three renewals", () -> Collections.frequency(gateway.requests, "Renew") >= 3);
      gateway.scans.set(0);
      InProcessCluster.await("further scans", () -> gateway.scans.get() > 10);
    } finally {
      gateway.resumed.complete(true);
    }
    assertTrue(waiting.get());
  }

  @Test
  void discardsOfUnwrittenSpaceCommitNothing(@TempDir Path dir) throws Exception {
    VolumeRef name = VolumeRef.parse("huge");
    volumes.create(name, 64L << 40, "");
    Gateway gateway = new Gateway();
    UnixDomainSocketAddress socket = UnixDomainSocketAddress.of(dir.resolve("s"));
    NbdServer server =
        own(
            NbdServer.start(
                socket, new VolumeExports(gateway.own, false, 32 << 20), NbdServer.STALL_TIMEOUT));
    AtomicInteger answered = new AtomicInteger();
    server.observe(_ -> (_, _, _, _) -> answered.incrementAndGet());
    OpenExport export = OpenExport.negotiate(own(SocketChannel.open(socket)), "huge");
    NbdClient client = new NbdClient(Duration.ofSeconds(30));
    Thread.ofVirtual().start(() -> assertThrows(IOException.class, () -> client.serve(export)));
    client.write(0, ByteBuffer.wrap(new byte[] {1}));
    client.trim(0, 2L << 30);
    long logBytes = fs.getattr(volumes.identity(name)).size();
    answered.set(0);
    gateway.requests.clear();

    int discards = 32_768; // those of mkfs.xfs
    for (long i = 0; i < discards; i++) {
      client.trim(i << 31, 2L << 30);
    }
    assertEquals(discards, answered.get());
    assertTrue(gateway.requests.size() < discards / 16, gateway.volumeRequests().toString());
    assertTrue(fs.getattr(volumes.identity(name)).size() - logBytes < 1 << 20);
    ByteBuffer first = ByteBuffer.allocate(1);
    client.read(0, first);
    assertEquals(0, first.get(0));
  }
}
