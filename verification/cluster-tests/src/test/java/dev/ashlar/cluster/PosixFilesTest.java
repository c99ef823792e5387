package dev.ashlar.cluster;

import static dev.ashlar.client.FileLocks.END;
import static dev.ashlar.cluster.InProcessCluster.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.Program;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.command.ClientCommands;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.ChangeWatcher;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.LockConflict;
import dev.ashlar.client.LockOwner;
import dev.ashlar.client.OpenFile;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.StaleReads;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixRequest;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.testing.Seed;
import io.netty.buffer.Unpooled;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** Two clients that share files, locks and changes on a real cluster. */
@Tag("extended")
class PosixFilesTest {
  private static final Owner USER = new Owner(1000, 100);
  private static final Duration LIMIT = Duration.ofSeconds(60);
  @TempDir static Path clusterDir;
  private static InProcessCluster cluster;
  private static int tests;

  private final ExecutorService threads = Executors.newCachedThreadPool();
  private InterceptedClient interceptedA;
  private AshlarFileSystem fs;
  private PosixFileSystem a;
  private PosixFileSystem b;
  private String path;
  private long dir;

  @BeforeAll
  static void start() throws IOException {
    cluster = new InProcessCluster(clusterDir, 3, 3);
    cluster.start();
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @BeforeEach
  void connect() throws IOException {
    interceptedA = new InterceptedClient(ClientConfig.of(cluster.address()));
    fs = cluster.connect();
    a = new PosixFileSystem(interceptedA.files());
    b = new PosixFileSystem(fs);
    path = "/t" + ++tests;
    dir = fs.mkdirs(path, 0777).inode();
  }

  @AfterEach
  void disconnect() throws IOException {
    threads.shutdownNow();
    try (var _ = interceptedA;
        var _ = fs;
        var _ = a;
        var _ = b) {
      interceptedA.intercept(InterceptedClient.Interceptor.NONE);
    }
  }

  private OpenFile create(PosixFileSystem client, String name) throws IOException {
    return client.create(dir, name, 0644, USER, false);
  }

  private long put(String name, String text) throws IOException {
    try (OpenFile file = create(b, name)) {
      file.write(0, UTF_8.encode(text));
      return file.inode();
    }
  }

  private static String text(OpenFile file) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(4096);
    file.read(0, bytes);
    return UTF_8.decode(bytes.flip()).toString();
  }

  private String text(String name) throws IOException {
    try (OpenFile file = b.open(b.lookup(dir, name).inode(), OpenMode.READ)) {
      return text(file);
    }
  }

  private static LockOwner owner(long inode) {
    return new LockOwner(inode, LockOwner.Kind.RANGE, 1, 42);
  }

  private static void fails(ErrorCode code, Executable call) {
    AshlarException e = assertThrows(AshlarException.class, call);
    assertEquals(code, e.code(), e.getMessage());
  }

  private void awaitDeleted(long inode) {
    await(
        "the file to be deleted",
        () -> {
          try {
            fs.getattr(inode);
            return false;
          } catch (AshlarException e) {
            return e.code() == ErrorCode.NOT_FOUND;
          }
        });
  }

  private interface Task {
    void run(int number) throws Exception;
  }

  private void inParallel(int count, Task task) throws Exception {
    for (Future<?> done :
        IntStream.range(0, count)
            .mapToObj(i ->
                threads.submit(() -> {
                  task.run(i);
                  return i;
                }))
            .toList()) {
      done.get(LIMIT.toSeconds(), TimeUnit.SECONDS);
    }
  }

  private List<String> events(ChangeWatcher watcher) throws IOException {
    return watcher.poll(Duration.ZERO).stream()
        .map(c -> c.kind() + " " + c.path().replace(path, ""))
        .toList();
  }

  /** Interrupts a call of client {@code a} while the reply to its request is in flight. */
  private void interruptAt(Class<?> request, Executable call) {
    Thread caller = Thread.currentThread();
    CompletableFuture<Boolean> gaveUp = new CompletableFuture<>();
    interceptedA.intercept((sent, forward) ->
        gaveUp.isDone() || !request.isInstance(sent)
            ? forward.get()
            : forward
                .get()
                .thenCompose(reply -> {
                  caller.interrupt();
                  return gaveUp.thenApply(_ -> reply);
                }));
    fails(ErrorCode.TIMEOUT, call);
    assertTrue(Thread.interrupted());
    gaveUp.complete(true);
  }

  @Test
  void specialFilesKeepTypeDeviceAndInheritedGroup() throws Exception {
    long shared = a.mkdir(dir, "shared", 02775, new Owner(0, 7)).inode();
    long device = a.mknod(shared, "dev", NodeType.BLOCK_DEVICE, 0600, 0xffff_ffffL, USER).inode();
    a.setattr(device, AttrChange.NONE.mode(0640));
    fs.setPolicy(device, "mirror-2");
    Attr attr = fs.link(device, dir, "link");
    assertEquals(
        List.of(060640, 1000, 7, 2),
        List.of(attr.statMode(), attr.uid(), attr.gid(), attr.links()));
    assertEquals(0xffff_ffffL, attr.rdev());
    assertEquals(FileType.FILE, attr.type());
    assertEquals(dir, a.parent(shared).inode());
    fails(ErrorCode.INVALID, () -> a.truncate(device, 1));
    fails(ErrorCode.INVALID, () -> fs.open(device, OpenMode.WRITE));
    fails(ErrorCode.EXISTS, () -> create(a, "link"));
    fails(ErrorCode.IS_DIRECTORY, () -> create(a, "shared"));
    assertTrue(run(0, "ls", "-l", path).startsWith("brw-r-----"));
    assertTrue(run(1, "cp", path + "/link", path + "/copy").contains("special file"));
  }

  @Test
  void bufferedWritesKeepTheirTimeAndArePublishedWithoutSync() throws Exception {
    try (OpenFile writer = create(a, "f");
        OpenFile local = a.open(writer.inode(), OpenMode.READ);
        OpenFile remote = b.open(writer.inode(), OpenMode.READ)) {
      writer.write(0, UTF_8.encode("one"));
      Attr buffered = a.lookup(dir, "f");
      assertEquals(3, buffered.size());
      assertEquals("one", text(local));
      await("write-back", () -> text(remote).equals("one"));
      assertEquals(buffered.modifiedNs(), remote.refresh().modifiedNs());
      fails(ErrorCode.PERMISSION, () -> local.truncate(0));
      writer.append(UTF_8.encode("two"));
      a.setattr(writer.inode(), AttrChange.NONE.modifiedNs(0));
    }
    assertEquals(0, b.lookup(dir, "f").modifiedNs());
    assertEquals("onetwo", text("f"));
  }

  @Test
  void unlinkedAndReplacedFilesStayUsableUntilClosed() throws Exception {
    OpenFile writer = create(a, "w");
    OpenFile ownReader = a.open(put("own", "own"), OpenMode.READ);
    OpenFile reader = a.open(put("r", "old"), OpenMode.READ);
    put("new", "new");
    fs.unlink(dir, "w");
    a.unlink(dir, "own");
    b.rename(dir, "new", dir, "r", false, false);
    writer.write(0, UTF_8.encode("late"));
    writer.sync();
    a.truncate(ownReader.inode(), 2);
    for (var expected : Map.of(writer, "late", ownReader, "ow", reader, "old").entrySet()) {
      OpenFile file = expected.getKey();
      assertEquals(0, a.getattr(file.inode()).links());
      assertEquals(expected.getValue(), text(file));
      file.close();
      awaitDeleted(file.inode());
    }
  }

  @Test
  void aReaderGetsAllThatWasWrittenBeforeAnotherClientDeletedTheFile() throws Exception {
    try (OpenFile reader = a.open(put("f", "one"), OpenMode.READ)) {
      put("f", "one two");
      b.unlink(dir, "f");
      awaitDeleted(reader.inode());
      assertEquals(7, reader.refresh().size());
      assertEquals("one two", text(reader));
      assertEquals(0600, a.setattr(reader.inode(), AttrChange.NONE.mode(0600)).mode());
    }
  }

  @Test
  void everyContentChangeClearsSetuidAndCapabilities() throws Exception {
    try (AshlarFileSystem user =
        AshlarFileSystem.connect(ClientConfig.of(cluster.address()).withOwner(1000, 100))) {
      long inode = put("program", "text");
      long source = put("source", "other");
      for (int kind = 0; kind < 5; kind++) {
        fs.setattr(inode, AttrChange.NONE.mode(06777));
        fs.setxattr(inode, Attrs.CAPABILITY, new byte[20], false, false);
        if (kind == 0) {
          user.truncate(inode, 3);
        } else {
          FileHandle handle = user.open(inode, OpenMode.WRITE);
          switch (kind) {
            case 1 -> user.append(handle, UTF_8.encode("x"));
            case 2 -> user.punchHole(handle, 0, 1);
            case 3 -> user.truncate(handle, 9);
            default -> user.cloneRange(source, 0, handle, 0, 2);
          }
          user.release(handle);
        }
        assertEquals(
            List.of(0777, List.of()),
            List.of(fs.getattr(inode).mode(), fs.listxattrs(inode)),
            "kind " + kind);
      }
    }
  }

  @Test
  void randomEditsFromTwoClientsMatchAnArray() throws Exception {
    Random random = Seed.random();
    PosixFileSystem[] clients = {a, b};
    OpenFile[] files = {create(a, "f"), create(b, "f")};
    byte[] model = {};
    for (int step = 0; step < 60; step++) {
      int actor = random.nextInt(2);
      if (random.nextInt(5) == 0) {
        files[actor].closeInBackground();
        files[actor] = create(clients[actor], "f");
      }
      int offset = random.nextBoolean() ? 0 : random.nextInt(100_000);
      byte[] data = new byte[1 + random.nextInt(100_000)];
      switch (random.nextInt(6)) {
        case 0 -> {
          files[actor].truncate(offset);
          model = Arrays.copyOf(model, offset);
        }
        case 1 -> {
          files[actor].punchHole(offset, data.length);
          Arrays.fill(
              model,
              Math.min(offset, model.length),
              Math.min(offset + data.length, model.length),
              (byte) 0);
        }
        default -> {
          random.nextBytes(data);
          files[actor].write(offset, ByteBuffer.wrap(data));
          model = Arrays.copyOf(model, Math.max(model.length, offset + data.length));
          System.arraycopy(data, 0, model, offset, data.length);
        }
      }
      ByteBuffer seen = ByteBuffer.allocate(model.length + 1);
      files[actor].read(0, seen);
      assertEquals(ByteBuffer.wrap(model), seen.flip(), "step " + step);
    }
  }

  @Test
  void concurrentAppendsAreAllKept() throws Exception {
    inParallel(
        6,
        thread -> {
          for (int i = 0; i < 15; i++) {
            try (OpenFile file = create(thread % 2 == 0 ? a : b, "log")) {
              String line = thread + ":" + i + "\n";
              int end = (int) file.append(UTF_8.encode(line));
              assertEquals(line, text(file).substring(end - line.length(), end));
            }
          }
        });
    assertEquals(90, text("log").lines().count());
    assertEquals(90, text("log").lines().distinct().count());
  }

  @Test
  @Tag("slow")
  void lockAloneKeepsACounterConsistent() throws Exception {
    put("counter", "0");
    AtomicLong lastToken = new AtomicLong();
    inParallel(
        2,
        thread -> {
          PosixFileSystem client = thread == 0 ? a : b;
          try (OpenFile file = create(client, "counter")) {
            for (int i = 0; i < 20; i++) {
              long token = client.locks().lock(owner(file.inode()), 0, END, true);
              assertTrue(lastToken.getAndSet(token) < token);
              file.write(0, UTF_8.encode(Integer.toString(Integer.parseInt(text(file)) + 1)));
              client.locks().unlock(owner(file.inode()), 0, END);
            }
          }
        });
    assertEquals("40", text("counter"));
  }

  @Test
  void locksSplitAndTheirKindsAreIndependent() throws Exception {
    a.locks().lock(owner(dir), 0, 100, true);
    a.locks().unlock(owner(dir), 40, 60);
    assertTrue(b.locks().tryLock(owner(dir), 40, 60, true).isPresent());
    assertEquals(
        Optional.of(new LockConflict(60, 100, true, 42, "client", false)),
        b.locks().test(owner(dir), 50, 70, false));
    LockOwner flock = new LockOwner(dir, LockOwner.Kind.FLOCK, 1, 0);
    a.locks().lock(flock, 0, END, false);
    b.locks().lock(flock, 0, END, false);
    assertTrue(a.locks().tryLock(flock, 0, END, true).isEmpty());
    assertTrue(b.locks().tryLock(flock, 0, END, true).isPresent());
  }

  @Test
  void interruptedCallsLeaveNoLockOrLeaseAndLoseNoData() throws Exception {
    interruptAt(PosixCommand.SetLocks.class, () -> a.locks().lock(owner(dir), 0, END, true));
    assertTrue(b.locks().tryLock(owner(dir), 0, END, true, LIMIT).isPresent());
    interruptAt(PosixRequest.TestLock.class, () -> a.locks().lock(owner(dir), 0, END, true));
    interruptAt(PosixCommand.CreateHeld.class, () -> create(a, "f"));
    OpenFile first = create(a, "f");
    try (OpenFile second = create(b, "f")) {
      interruptAt(
          CommitFiles.class,
          () -> {
            first.append(UTF_8.encode("1"));
            first.sync();
          });
      first.append(UTF_8.encode("2"));
      second.append(UTF_8.encode("3"));
      interruptAt(PosixRequest.AwaitLease.class, () -> first.append(UTF_8.encode("x")));
      second.append(UTF_8.encode("4"));
      interruptAt(
          CommitFiles.class,
          () -> {
            first.append(UTF_8.encode("5"));
            first.close();
          });
      second.append(UTF_8.encode("6"));
    }
    assertEquals("123456", text("f"));
  }

  @Test
  void silentClientIsFencedAndRecovers() throws Exception {
    OpenFile dirty = create(a, "dirty");
    OpenFile locked = create(a, "locked");
    OpenFile clean = create(a, "clean");
    long unlinked = create(a, "unlinked").inode();
    a.unlink(dir, "unlinked");
    a.locks().lock(owner(locked.inode()), 0, END, true);
    InterceptedClient.Interceptor cut =
        (_, _) -> InterceptedClient.failure(ErrorCode.UNAVAILABLE, "partitioned");
    interceptedA.intercept((request, forward) ->
        request instanceof Command ? cut.intercept(request, forward) : forward.get());
    dirty.write(0, UTF_8.encode("never published"));
    interceptedA.intercept(cut);
    assertTrue(b.locks().tryLock(owner(locked.inode()), 0, END, true, LIMIT).isPresent());
    put("dirty", "successor");
    awaitDeleted(unlinked);
    interceptedA.intercept(InterceptedClient.Interceptor.NONE);
    fails(ErrorCode.LEASE_LOST, dirty::sync);
    fails(ErrorCode.LEASE_LOST, dirty::close);
    fails(ErrorCode.LEASE_LOST, () -> locked.append(UTF_8.encode("x")));
    assertFalse(a.locks().holds(owner(locked.inode())));
    clean.append(UTF_8.encode("fine"));
    clean.close();
    assertEquals("fine", text("clean"));
    assertEquals("successor", text(create(a, "dirty")));
  }

  /**
   * Appends to a file whose holder learns of the recall only after this many polls of the waiter,
   * each of which takes 20 s on the waiter's clock.
   *
   * @param publishes whether the holder changes the ctime during each poll
   */
  private void appendAfterPolls(int polls, boolean publishes) throws Exception {
    CompletableFuture<Boolean> recalled = new CompletableFuture<>();
    interceptedA.intercept((request, forward) ->
        request instanceof PosixRequest.AwaitRecalls
            ? recalled.thenCompose(_ -> forward.get())
            : forward.get());
    Thread caller = Thread.currentThread();
    AtomicInteger polled = new AtomicInteger();
    World clock =
        (World)
            Proxy.newProxyInstance(
                World.class.getClassLoader(),
                new Class<?>[] {World.class},
                (_, method, arguments) -> {
                  if (method.getName().equals("nanoTime")
                      && Thread.currentThread().equals(caller)) {
                    return System.nanoTime() + TimeUnit.SECONDS.toNanos(20) * polled.get();
                  }
                  try {
                    return method.invoke(RealWorld.INSTANCE, arguments);
                  } catch (InvocationTargetException e) {
                    throw e.getCause();
                  }
                });
    try (OpenFile held = create(a, "file");
        InterceptedClient waiter =
            new InterceptedClient(ClientConfig.of(cluster.address()), null, clock);
        PosixFileSystem c = new PosixFileSystem(waiter.files());
        OpenFile file = c.open(held.inode(), OpenMode.WRITE)) {
      Attr attr = fs.getattr(held.inode());
      waiter.intercept((request, forward) -> {
        if (request instanceof PosixRequest.AwaitLease && !recalled.isDone()) {
          if (polled.incrementAndGet() == polls) {
            recalled.complete(true);
          }
          long changedNs = attr.changedNs() + (publishes ? polled.get() : 0);
          Attr shown =
              Attrs.content(attr, attr.size(), attr.version(), attr.modifiedNs(), changedNs);
          return reply(new MasterReply.Opened(shown, 0, List.of()));
        }
        return forward.get();
      });
      try {
        file.append(UTF_8.encode("waited"));
      } finally {
        recalled.complete(true);
      }
    }
  }

  private static CompletableFuture<RpcReply> reply(MasterReply message) {
    return CompletableFuture.completedFuture(new RpcReply(message, Unpooled.EMPTY_BUFFER));
  }

  @Test
  void writerWaitsWhileTheHolderPublishes() throws Exception {
    appendAfterPolls(15, true);
    assertEquals("waited", text("file"));
  }

  @Test
  void writerGivesUpOnAHolderWithoutProgress() {
    fails(ErrorCode.TIMEOUT, () -> appendAfterPolls(15, false));
  }

  @Test
  void expiredSessionIsReplaced() throws Exception {
    create(a, "before").close();
    interceptedA.once(
        PosixCommand.CreateHeld.class,
        (_, _) -> InterceptedClient.failure(ErrorCode.SESSION_EXPIRED, "expired"));
    try (OpenFile file = create(a, "after")) {
      file.append(UTF_8.encode("data"));
    }
    assertEquals("data", text("after"));
  }

  @Test
  void smallFilesCostAtMostTwoCommandsAndShareChunks() throws Exception {
    AtomicInteger commands = new AtomicInteger();
    interceptedA.intercept((request, forward) -> {
      commands.addAndGet(request instanceof Command ? 1 : 0);
      return forward.get();
    });
    inParallel(
        8,
        thread -> {
          for (int i = 0; i < 25; i++) {
            try (OpenFile file = create(a, thread + "-" + i)) {
              file.write(0, UTF_8.encode(thread + "-" + i));
              if (thread % 2 == 0) {
                file.sync();
                file.closeInBackground();
              }
            }
          }
        });
    assertTrue(commands.get() <= 2 * 200, commands + " commands");
    Set<Long> chunks = new HashSet<>();
    for (MasterReply.Entry entry : fs.stream(dir).toList()) {
      assertEquals(entry.name(), text(entry.name()));
      chunks.add(
          fs.internal()
              .extents(
                  new ExtentRequest.GetExtents(
                      entry.attr().inode(), ExtentCommand.LATEST, 0, 1, 1, 0))
              .chunks()
              .getFirst()
              .place()
              .chunk());
    }
    assertTrue(chunks.size() < 200);
  }

  @Test
  void watchersSeeTheirScopeInOrder() throws Exception {
    long sub = b.mkdir(dir, "sub", 0755, USER).inode();
    ChangeWatcher tree = a.watch(dir, ChangeWatcher.Scope.TREE, false);
    ChangeWatcher flat = a.watch(dir, ChangeWatcher.Scope.DIRECTORY, true);
    long file = put("f", "x");
    a.symlink(dir, "own", "f", USER);
    fs.mkdirs(path + "-outside", 0755);
    b.rename(dir, "f", sub, "g", false, false);
    b.setattr(file, AttrChange.NONE.mode(0));
    b.unlink(sub, "g");
    fs.rmdir(dir, "sub");
    assertEquals(
        List.of(
            "CREATED /f",
            "MODIFIED /f",
            "MOVED_FROM /f",
            "MOVED_TO /sub/g",
            "ATTRIBUTES /sub/g",
            "DELETED /sub/g",
            "DELETED /sub"),
        events(tree));
    assertEquals(
        List.of("CREATED /f", "MODIFIED /f", "CREATED /own", "MOVED_FROM /f", "DELETED /sub"),
        events(flat));
  }

  @Test
  void staleReadsWorkWithoutQuorumAndLocksAndWatchesSurviveIt() throws Exception {
    ChangeWatcher watcher = b.watch(dir, ChangeWatcher.Scope.TREE, true);
    OpenFile file = create(a, "f");
    a.locks().lock(owner(dir), 0, END, true);
    int follower = fs.admin().status().leader().equals("master-1") ? 2 : 1;
    String address = cluster.address().split(",", -1)[follower - 1];
    try (AshlarFileSystem direct =
        AshlarFileSystem.connect(ClientConfig.of(List.of(address, address)))) {
      StaleReads stale = new StaleReads(direct);
      await(
          "the follower to catch up",
          () ->
              stale.readdir(Attr.ROOT, "", 100).entries().stream()
                  .anyMatch(e -> e.attr().inode() == dir && e.attr().size() == 1));
    }
    IntStream.rangeClosed(1, 3).filter(m -> m != follower).forEach(cluster::stopMaster);
    try {
      assertTrue(run(0, "ls", "--stale", path).endsWith("f\n"));
      assertTrue(run(0, "stat", "--stale", path + "/f").contains("owner 1000"));
    } finally {
      cluster.start();
    }
    assertTrue(b.locks().tryLock(owner(dir), 0, 1, false).isEmpty());
    file.append(UTF_8.encode("after"));
    file.close();
    assertEquals(List.of("CREATED /f", "MODIFIED /f"), events(watcher));
  }

  @Test
  void lockCommandPassesTokenAndExitCode(@TempDir Path local) throws Exception {
    Path token = local.resolve("token");
    run(
        7,
        "lock",
        path + "/lock",
        "--",
        "sh",
        "-c",
        "echo $ASHLAR_FENCING_TOKEN >\"$0\"; exit 7",
        token.toString());
    LockOwner flock = new LockOwner(a.lookup(dir, "lock").inode(), LockOwner.Kind.FLOCK, 1, 0);
    assertTrue(
        a.locks().lock(flock, 0, END, false) > Long.parseLong(Files.readString(token).strip()));
    assertTrue(
        run(75, "lock", "--timeout", "0s", path + "/lock", "--", "true").contains("is locked"));
    run(0, "lock", "--shared", path + "/lock", "--", "true");
    run(127, "lock", path, "--", local.resolve("missing").toString());
    run(2, "lock", path);
  }

  @Test
  void watchCommandFollowsAFileByName() throws Exception {
    put("f", "old");
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    Future<String> watch =
        threads.submit(() -> run(output, 0, "watch", "--count", "2", path + "/f"));
    await("the watch to start", () -> output.toString(UTF_8).contains("watching"));
    put("new", "new");
    b.rename(dir, "new", dir, "f", false, false);
    List<String> lines =
        watch
            .get(LIMIT.toSeconds(), TimeUnit.SECONDS)
            .lines()
            .filter(line -> line.startsWith("{"))
            .map(line -> line.substring(0, line.indexOf(",\"inode")).replace("\"", ""))
            .toList();
    assertEquals(
        List.of("{event:deleted,path:" + path + "/f", "{event:moved_to,path:" + path + "/f"),
        lines);
  }

  private static String run(int exitCode, String... arguments) {
    return run(new ByteArrayOutputStream(), exitCode, arguments);
  }

  private static String run(ByteArrayOutputStream output, int exitCode, String... arguments) {
    PrintStream out = new PrintStream(output, true, UTF_8);
    Terminal terminal =
        new Terminal(
            InputStream.nullInputStream(),
            out,
            Channels.newChannel(output),
            out,
            false,
            false,
            Map.of("ASHLAR_CLUSTER", cluster.address()));
    assertEquals(
        exitCode,
        new Program(ClientCommands.sections(), terminal, "test").run(arguments),
        () -> output.toString(UTF_8));
    return output.toString(UTF_8);
  }

  @Test
  void settingMtimeAfterBufferedWritesNeedsNoExtraCommand() throws IOException {
    AtomicInteger commands = new AtomicInteger();
    interceptedA.intercept((request, forward) -> {
      commands.addAndGet(request instanceof Command.SetAttr ? 1 : 0);
      return forward.get();
    });
    try (OpenFile file = a.create(dir, "f", 0644, USER, true)) {
      for (int attempt = 0; attempt == 0 || commands.getAndSet(0) > 0; attempt++) {
        assertTrue(
            attempt < 5,
            "an extra SetAttr is allowed only if the write-back happens to commit first");
        var _ = file.write(0, ByteBuffer.wrap(new byte[] {1}));
        assertEquals(42, a.setattr(file.inode(), AttrChange.NONE.modifiedNs(42)).modifiedNs());
        assertEquals(42, b.lookup(dir, "f").modifiedNs());
      }
    }
    assertEquals(42, b.lookup(dir, "f").modifiedNs());
  }
}
