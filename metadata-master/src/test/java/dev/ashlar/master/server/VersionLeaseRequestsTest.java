package dev.ashlar.master.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.MasterConfig.Peer;
import dev.ashlar.master.config.MasterIdentity;
import dev.ashlar.master.server.MasterRequestHandlerTest.Request;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Version leases as readers and writers see them through the master's request handler. */
final class VersionLeaseRequestsTest {
  private static final long TERM_NS = ExtentRequest.LeaseVersion.TERM.toNanos();
  private static final long REFUSED = -1;
  private static final long CLIENT = 7;
  private static final int MAX_LEASES = 4_096;

  private final MemoryStore store = new MemoryStore();
  private final Thread testThread = Thread.currentThread();

  /** The delayed replies. The test runs them, and the clock advances as they sleep. */
  private final Queue<Runnable> delayed = new ConcurrentLinkedQueue<>();

  private final RequestPools pools = RequestPools.of("m1", RealWorld.INSTANCE);
  private final AtomicLong nowNs = new AtomicLong();
  private final Semaphore dutiesRan = new Semaphore(0);
  private MasterNode node;
  private MasterRequestHandler handler;
  private long sequence;
  private Attr file;

  /** Stops the duty thread after its first round, because the store is not thread-safe. */
  private final class OneRound implements World.Signal {
    private final World.Signal real = RealWorld.INSTANCE.signal();
    private boolean ran;

    @Override
    public void raise() {
      real.raise();
    }

    @Override
    public boolean await(long ns) throws InterruptedException {
      if (!Thread.currentThread().getName().equals("m1-duties")) {
        return real.await(ns);
      }
      if (ran) {
        dutiesRan.release();
        new CountDownLatch(1).await();
      }
      ran = true;
      return false;
    }
  }

  private World world() {
    InvocationHandler calls =
        (_, method, args) ->
            switch (method.getName()) {
              case "nanoTime" -> nowNs.get();
              case "signal" -> new OneRound();
              case String name
                  when name.equals("startLight") && args[0].equals("master-version-lease") ->
                  delayed.add((Runnable) args[1]);
              case String name
                  when name.equals("sleep") && testThread.equals(Thread.currentThread()) ->
                  nowNs.addAndGet((long) args[0]);
              default -> {
                try {
                  yield method.invoke(RealWorld.INSTANCE, args);
                } catch (InvocationTargetException e) {
                  throw e.getCause();
                }
              }
            };
    return (World)
        Proxy.newProxyInstance(World.class.getClassLoader(), new Class<?>[] {World.class}, calls);
  }

  private void startLeader() throws InterruptedException {
    MasterConfig config =
        MasterConfig.of(
            "m1", Path.of("unused"), "c:1", "r:1", List.of(new Peer("m1", "r:1", "c:1")));
    MasterIdentity identity = new MasterIdentity("m1", 1, "", List.of(), false, false);
    MasterNode started =
        MasterNode.of(
            config,
            identity,
            new LocalReplicator(store, 1_000_000_000L),
            store,
            (_, _) -> {
              throw new AshlarException(ErrorCode.UNAVAILABLE, "there is no other master");
            },
            new NoChunkServers(),
            new NoChunkServers(),
            () -> {
              throw new UnsupportedOperationException();
            },
            world(),
            null);
    node = started;
    assertTrue(dutiesRan.tryAcquire(30, TimeUnit.SECONDS));
    handler =
        new MasterRequestHandler(
            config, pools, new IdentityService(identity, "", false, () -> false), () -> started);
  }

  @BeforeEach
  void createClosedFile() throws Exception {
    startLeader();
    nowNs.set(2 * TERM_NS);
    await(submit(new Command.OpenSession("test")));
    var opened =
        (MasterReply.Opened)
            await(submit(new Command.Create(Attr.ROOT, "f", 0644, 0, 0, true, "mirror-1")));
    file = opened.attr();
    release(opened);
  }

  @AfterEach
  void stop() {
    pools.close();
    node.close();
  }

  private CompletableFuture<Message> send(Message message) {
    Request request = new Request(message);
    handler.handle(request);
    return request.answer();
  }

  private CompletableFuture<Message> submit(Command command) {
    return send(new MasterRequest.Submit(CLIENT, ++sequence, sequence, command));
  }

  private static Message await(CompletableFuture<Message> answer) throws Exception {
    return answer.get(30, TimeUnit.SECONDS);
  }

  private void release(MasterReply.Opened opened) throws Exception {
    await(submit(new Command.ReleaseLease(opened.attr().inode(), opened.epoch())));
  }

  private long leaseVersion(long inode) throws Exception {
    return ((ExtentReply.VersionLeased) await(send(new ExtentRequest.LeaseVersion(inode))))
        .version();
  }

  /** Opens the file for writing, and asserts that the reply comes only after this time. */
  private MasterReply.Opened assertWriterWaitsUntil(long endNs) throws Exception {
    CompletableFuture<Message> reply = submit(new Command.AcquireLease(file.inode()));
    assertFalse(reply.isDone());
    delayed.remove().run();
    assertTrue(nowNs.get() > endNs);
    return assertInstanceOf(MasterReply.Opened.class, await(reply));
  }

  @Test
  void writerWaitsForTheLastLeaseOfAReader() throws Exception {
    assertEquals(file.version(), leaseVersion(file.inode()));
    nowNs.addAndGet(TERM_NS / 2);
    assertEquals(file.version(), leaseVersion(file.inode()));
    release(assertWriterWaitsUntil(nowNs.get() + TERM_NS));
    assertTrue(submit(new Command.AcquireLease(file.inode())).isDone());
  }

  @Test
  void writerWaitsForALeaseOfThePreviousLeader() throws Exception {
    assertEquals(file.version(), leaseVersion(file.inode()));
    node.close();
    startLeader();
    assertWriterWaitsUntil(nowNs.get() + TERM_NS);
  }

  @Test
  void fileWithAWriterOrItsJournalGetsNoLease() throws Exception {
    var opened = (MasterReply.Opened) await(submit(new Command.AcquireLease(file.inode())));
    assertEquals(REFUSED, leaseVersion(file.inode()));
    // This cluster has no disks, so the journal bypasses placement and can never be folded.
    var open =
        new JournalCommand.OpenJournal(
            file.inode(), opened.epoch(), file.version(), 1, new long[] {1});
    node.metadata()
        .proposeAndWait(new LogCommand.ClientCommand(CLIENT, ++sequence, sequence, open, ""));
    release(opened);
    assertEquals(REFUSED, leaseVersion(file.inode()));
  }

  @Test
  void fileInTheMiddleOfALargeEditGetsNoLease() throws Exception {
    try (WriteTxn txn = store.write()) {
      txn.put(Table.EDITED_FILES.key(file.inode()), new byte[0]);
      txn.commit();
    }
    assertEquals(REFUSED, leaseVersion(file.inode()));
  }

  @Test
  void fullTableRefusesLeasesUntilTheOthersEnd() throws Exception {
    for (int i = 1; i <= MAX_LEASES; i++) {
      var _ = node.leadership().leader().content().versionLeases().grant(file.inode() + i);
    }
    assertEquals(REFUSED, leaseVersion(file.inode()));
    nowNs.addAndGet(2 * TERM_NS);
    assertEquals(file.version(), leaseVersion(file.inode()));
  }
}
