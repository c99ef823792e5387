package dev.ashlar.cluster;

import static java.nio.channels.FileChannel.MapMode.READ_ONLY;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardCopyOption.COPY_ATTRIBUTES;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_CREATE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_DELETE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_MODIFY;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.common.io.MoreFiles;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.client.nio.AshlarFileSystemProvider;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.testing.Seed;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.foreign.Arena;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.FileLockInterruptionException;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.AccessDeniedException;
import java.nio.file.ClosedDirectoryStreamException;
import java.nio.file.ClosedFileSystemException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystem;
import java.nio.file.FileSystemException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.SecureDirectoryStream;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.lucene.document.Field;
import org.apache.lucene.document.TextField;
import org.apache.lucene.index.DirectoryReader;
import org.apache.lucene.index.IndexWriter;
import org.apache.lucene.index.IndexWriterConfig;
import org.apache.lucene.index.Term;
import org.apache.lucene.search.IndexSearcher;
import org.apache.lucene.search.TermQuery;
import org.apache.lucene.store.Directory;
import org.apache.lucene.store.LockObtainFailedException;
import org.apache.lucene.store.NIOFSDirectory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The library as an application uses it, mostly through java.nio.file. */
@Tag("extended")
class JavaLibraryTest {
  @TempDir static Path clusterDir;
  private static InProcessCluster cluster;
  private static String masters;
  private Path dir;

  /** The same directory through a second client. */
  private Path other;

  @BeforeAll
  static void start() throws IOException {
    cluster = new InProcessCluster(clusterDir, 1, 3);
    cluster.start();
    // Given a single loopback address, a client would also try the neighboring ports.
    masters = cluster.address() + "," + cluster.address();
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @BeforeEach
  void connect() throws IOException {
    dir = Files.createTempDirectory(Path.of(URI.create("ashlar://" + masters)), "test");
    other =
        FileSystems.newFileSystem(
                URI.create("ashlar://" + cluster.address()),
                Map.of("config", ClientConfig.of(masters)))
            .getPath(dir.toString());
  }

  @AfterEach
  void disconnect() throws IOException {
    dir.getFileSystem().close();
    other.getFileSystem().close();
  }

  @Test
  void randomOperationsMatchTheDefaultFileSystem(@TempDir Path temp) throws Exception {
    compare(temp, 200, true, seed -> RandomFileOperations.onFiles(dir, seed, true));
  }

  @Test
  void temporaryFilesArePrivateAndDirectoryUrisEndWithASlash() throws IOException {
    Path file = Files.createTempFile(dir, "a", "b");
    assertEquals("rwx------", PosixFilePermissions.toString(Files.getPosixFilePermissions(dir)));
    assertEquals("rw-------", PosixFilePermissions.toString(Files.getPosixFilePermissions(file)));
    assertEquals(file.toUri(), dir.toUri().resolve(file.getFileName().toString()));
  }

  @Test
  void readAndCloseWaitForChunkServers() throws Exception {
    Files.writeString(dir.resolve("old"), "old");
    ClientConfig config = ClientConfig.of(masters).withBlockTimeout(Duration.ofSeconds(1));
    try (FileSystem fs =
        new AshlarFileSystemProvider()
            .newFileSystem(dir.getRoot().toUri(), Map.of("config", config))) {
      OutputStream out = Files.newOutputStream(fs.getPath(dir + "/new"));
      var read = new FutureTask<>(() -> Files.readString(fs.getPath(dir + "/old")));
      var close = new FutureTask<>(Calls.asCall(out::close)::run);
      IntStream.rangeClosed(1, 3).forEach(cluster::stopServer);
      try {
        out.write('n');
        Stream.of(read, close).forEach(Thread.ofPlatform()::start);
        InProcessCluster.await("the read to retry", () -> read.isDone() || isReadRetrying());

      } finally {
        cluster.start();
      }
      assertEquals("old", read.get());
      close.get();
    }
    assertEquals("n", Files.readString(other.resolve("new")));
  }

  private static boolean isReadRetrying() {
    return Thread.getAllStackTraces().values().stream()
        .map(Arrays::toString)
        .anyMatch(
            stack -> stack.matches(".*Deadline.pause[^,]*, [^,]*Retry.call.*FileChannel.read.*"));
  }

  /** An interrupt can arrive at any step of an operation, as when a task is cancelled. */
  @Test
  void cancelledThreadsFinishWhatTheDefaultFileSystemFinishes(@TempDir Path temp) throws Exception {
    compare(
        temp,
        60,
        false,
        seed -> {
          var task = new FutureTask<>(() -> RandomFileOperations.onFiles(dir, seed, false));
          Thread thread = Thread.ofPlatform().start(task);
          while (!thread.join(Duration.ofMillis(1))) {
            thread.interrupt();
          }
          return task.get();
        });
  }

  private interface Step {
    String run(long seed) throws Exception;
  }

  private void compare(Path temp, int steps, boolean interrupts, Step onCluster) throws Exception {
    Path local = temp.toRealPath();
    assumeTrue(
        Files.getFileStore(local).supportsFileAttributeView("user"),
        "needs a temporary directory with extended attributes");
    Random seeds = Seed.random();
    for (int step = 0; step < Seed.rounds(steps); step++) {
      long seed = seeds.nextLong();
      String before = "step " + step + " on " + RandomFileOperations.tree(local);
      assertEquals(
          RandomFileOperations.onFiles(local, seed, interrupts), onCluster.run(seed), before);
    }
    assertEquals(RandomFileOperations.tree(local), RandomFileOperations.tree(other));
  }

  @Test
  void interruptEndsTheWaitForALockAndLeavesNone() throws Exception {
    try (FileChannel holder = FileChannel.open(other.resolve("f"), CREATE, WRITE);
        FileChannel waiter = FileChannel.open(dir.resolve("f"), WRITE)) {
      FileLock held = holder.lock();
      FutureTask<FileLock> task = new FutureTask<>(waiter::lock);
      Thread thread = Thread.ofPlatform().start(task);
      InProcessCluster.await("the wait", () -> thread.getState() == Thread.State.TIMED_WAITING);
      thread.interrupt();
      assertInstanceOf(
          FileLockInterruptionException.class,
          assertThrows(ExecutionException.class, task::get).getCause());
      assertFalse(waiter.isOpen());
      held.release();
      assertNotNull(holder.tryLock());
    }
  }

  @Test
  void luceneCommitsAnIndexThatAnotherClientSearches() throws IOException {
    try (Directory index = new NIOFSDirectory(dir);
        Directory same = new NIOFSDirectory(other);
        IndexWriter writer = new IndexWriter(index, new IndexWriterConfig())) {
      assertThrows(
          LockObtainFailedException.class, () -> new IndexWriter(same, new IndexWriterConfig()));
      for (String text : List.of("cut stone", "rough stone", "timber")) {
        writer.addDocument(List.of(new TextField("text", text, Field.Store.YES)));
        writer.commit();
      }
      writer.forceMerge(1);
      writer.commit();
      try (DirectoryReader reader = DirectoryReader.open(same)) {
        assertEquals(1, reader.leaves().size());
        assertEquals(2, new IndexSearcher(reader).count(new TermQuery(new Term("text", "stone"))));
      }
    }
  }

  @Test
  void guavaDeletesATreeWithoutFollowingLinks() throws IOException {
    Path kept = Files.writeString(Files.createDirectory(dir.resolve("kept")).resolve("f"), "text");
    Path sub = Files.createDirectories(dir.resolve("tree/sub"));
    Files.writeString(sub.resolve("f"), "text");
    Files.createSymbolicLink(sub.resolve("link"), kept.getParent());
    MoreFiles.deleteRecursively(dir.resolve("tree"));
    assertTrue(Files.notExists(dir.resolve("tree")) && Files.exists(kept));
    MoreFiles.deleteDirectoryContents(dir);
    assertTrue(Files.notExists(kept.getParent()));
  }

  /** The same steps must pass on the default file system. */
  @Test
  void secureDirectoryStreamStaysWithItsDirectory(@TempDir Path local) throws IOException {
    for (Path root : List.of(local, dir)) {
      Function<String, Path> name = root.getFileSystem()::getPath;
      Files.writeString(Files.createDirectories(root.resolve("a/sub")).resolve("f"), "own");
      Files.writeString(Files.createDirectories(root.resolve("decoy/sub")).resolve("f"), "decoy");
      Files.createSymbolicLink(root.resolve("a/near"), name.apply("../b/sub/"));
      Files.createSymbolicLink(root.resolve("a/far"), root.resolve("decoy/sub/f"));
      Files.createSymbolicLink(root.resolve("a/loop"), name.apply("loop"));
      Files.createSymbolicLink(root.resolve("a/dangling"), name.apply("sub/new"));
      SecureDirectoryStream<Path> top;
      PosixFileAttributeView view;
      try (DirectoryStream<Path> stream = Files.newDirectoryStream(root.resolve("a"))) {
        top = (SecureDirectoryStream<Path>) stream;
        view = top.getFileAttributeView(PosixFileAttributeView.class);
        Files.move(root.resolve("a"), root.resolve("b"));
        Files.createSymbolicLink(root.resolve("a"), name.apply("decoy"));
        view.setPermissions(PosixFilePermissions.fromString("rwx--x---"));
        assertEquals(
            "rwx--x---",
            PosixFilePermissions.toString(Files.getPosixFilePermissions(root.resolve("b"))));
        for (var file : Map.of("near/f", 3L, "sub/../sub/f", 3L, "far", 5L).entrySet()) {
          assertEquals(
              file.getValue(),
              top.getFileAttributeView(name.apply(file.getKey()), BasicFileAttributeView.class)
                  .readAttributes()
                  .size());
        }
        assertThrows(
            IOException.class,
            () -> top.newDirectoryStream(name.apply("near"), LinkOption.NOFOLLOW_LINKS));
        assertThrows(IOException.class, () -> top.newDirectoryStream(name.apply("loop")));
        assertThrows(IOException.class, () -> top.deleteFile(name.apply("sub")));
        assertThrows(IOException.class, () -> top.deleteDirectory(name.apply("near")));
        assertThrows(
            DirectoryNotEmptyException.class, () -> top.deleteDirectory(name.apply("sub")));
        top.newByteChannel(name.apply("dangling"), Set.of(CREATE, WRITE)).close();
        try (SecureDirectoryStream<Path> sub = top.newDirectoryStream(name.apply("near"))) {
          sub.deleteFile(name.apply("new"));
          assertEquals(root.resolve("a/near/f"), sub.iterator().next());
          sub.move(name.apply("f"), top, name.apply("g"));
        }
        top.deleteDirectory(name.apply("sub"));
      }
      assertEquals("own", Files.readString(root.resolve("b/g")));
      assertEquals("decoy", Files.readString(root.resolve("decoy/sub/f")));
      assertThrows(ClosedDirectoryStreamException.class, view::readAttributes);
      assertThrows(ClosedDirectoryStreamException.class, () -> top.deleteFile(name.apply("g")));
    }
  }

  @Test
  void pathsMatchTheDefaultFileSystem() throws Exception {
    for (long seed : new Random(1).longs(2000).toArray()) {
      assertEquals(
          RandomFileOperations.onPaths(clusterDir, seed), RandomFileOperations.onPaths(dir, seed));
    }
    Path odd = dir.resolve("e\u0301 %41?#");
    assertEquals(odd, Path.of(odd.toUri()));
  }

  @Test
  void copiesAndMovesKeepContentAndAttributes(@TempDir Path local) throws IOException {
    Path file =
        Files.copy(
            Files.writeString(local.resolve("in"), "text"), dir.resolve("a"), COPY_ATTRIBUTES);
    Files.setAttribute(file, "user:color", UTF_8.encode("red"));
    Files.setOwner(
        file, dir.getFileSystem().getUserPrincipalLookupService().lookupPrincipalByName("42"));
    Path moved = Files.move(file, Files.writeString(dir.resolve("b"), "old"), ATOMIC_MOVE);
    Files.move(moved, other.resolve("b"), REPLACE_EXISTING); // onto itself
    Path last = Files.move(moved, other.resolve("c"));
    assertTrue(Files.notExists(file) && Files.notExists(moved));
    assertEquals("42", Files.getOwner(last).getName());
    assertEquals("red", new String((byte[]) Files.getAttribute(last, "user:color"), UTF_8));
    assertEquals("text", Files.readString(Files.copy(last, local.resolve("out"))));
  }

  @Test
  void refusedMoveOrCopyKeepsItsTarget() throws IOException {
    Path tree = Files.createDirectories(dir.resolve("tree"));
    Path file = Files.writeString(tree.resolve("file"), "kept");
    Path empty = Files.createDirectory(tree.resolve("empty"));
    assertThrows(IOException.class, () -> Files.move(tree, file, REPLACE_EXISTING));
    assertThrows(IOException.class, () -> Files.move(tree, empty, REPLACE_EXISTING));
    assertThrows(IOException.class, () -> Files.copy(file, tree, REPLACE_EXISTING));
    assertEquals("kept", Files.readString(Files.copy(file, empty, REPLACE_EXISTING)));
    Files.move(Files.createDirectory(dir.resolve("new")), file, REPLACE_EXISTING);
    assertTrue(Files.isDirectory(file) && Files.notExists(dir.resolve("new")));
  }

  @Test
  void directoryCanBeForcedButNotRead() throws IOException {
    try (FileChannel channel = FileChannel.open(dir)) {
      channel.force(true);
      assertThrows(IOException.class, () -> channel.read(ByteBuffer.allocate(1)));
      assertTrue(channel.lock(0, 1, true).isValid());
    }
    assertThrows(FileSystemException.class, () -> FileChannel.open(dir, WRITE));
  }

  @Test
  void bothFormsOfMappingExplainTheirRefusal() throws IOException {
    try (FileChannel channel = FileChannel.open(Files.createFile(dir.resolve("f")))) {
      Class<UnsupportedOperationException> refusal = UnsupportedOperationException.class;
      assertEquals(
          assertThrows(refusal, () -> channel.map(READ_ONLY, 0, 0)).getMessage(),
          assertThrows(refusal, () -> channel.map(READ_ONLY, 0, 0, Arena.global())).getMessage());
    }
  }

  /** The masters refuse it only once the client has a lease, which it takes on first need. */
  @Test
  void settingsOfABucketCannotBeChangedWithOrWithoutALease() throws IOException {
    assertThrows(
        AccessDeniedException.class, () -> Files.setAttribute(dir, "user:s3.policy", new byte[1]));
    Files.createFile(dir.resolve("f"));
    assertThrows(
        AccessDeniedException.class, () -> Files.setAttribute(dir, "user:s3.policy", new byte[1]));
  }

  @Test
  void locksExcludeOtherClientsUntilTheChannelCloses() throws IOException {
    try (FileChannel second = FileChannel.open(other.resolve("f"), CREATE, WRITE)) {
      try (FileChannel first = FileChannel.open(dir.resolve("f"), WRITE)) {
        assertTrue(first.lock(0, 10, false).isValid());
        assertThrows(OverlappingFileLockException.class, first::tryLock);
        assertNull(second.tryLock());
        second.lock(10, 10, false).release();
      }
      assertNotNull(second.tryLock());
    }
  }

  @Test
  void interruptsAndClosingTheFileSystemKeepBufferedWrites() throws IOException {
    FileChannel channel = FileChannel.open(dir.resolve("f"), CREATE, WRITE);
    channel.write(UTF_8.encode("one"));
    Thread.currentThread().interrupt();
    assertThrows(ClosedByInterruptException.class, channel::size);
    assertTrue(Thread.interrupted());
    FileChannel.open(dir.resolve("f"), APPEND).write(UTF_8.encode("two"));
    Thread.currentThread().interrupt();
    dir.getFileSystem().close();
    assertTrue(Thread.interrupted());
    assertThrows(ClosedFileSystemException.class, () -> Files.size(dir));
    assertEquals("onetwo", Files.readString(other.resolve("f")));
  }

  @Test
  void watchServiceSeesAnotherClient() throws Exception {
    try (WatchService service = dir.getFileSystem().newWatchService()) {
      WatchKey key = dir.register(service, ENTRY_CREATE, ENTRY_MODIFY, ENTRY_DELETE);
      Files.delete(Files.writeString(other.resolve("f"), "text"));
      Files.delete(other);
      assertEquals(key, service.poll(60, TimeUnit.SECONDS));
      InProcessCluster.await("the key to end", () -> !key.isValid());
      assertEquals(
          List.of("ENTRY_CREATE f", "ENTRY_MODIFY f", "ENTRY_DELETE f"),
          key.pollEvents().stream().map(e -> e.kind() + " " + e.context()).distinct().toList());
    }
  }

  @Test
  void handlesCloseAndBadNamesFailBeforeAnyData() throws IOException {
    try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(masters))) {
      try (FileHandle file = fs.create(Attr.ROOT, "handle", 0644, true, "")) {
        fs.append(file, UTF_8.encode("text"));
      }
      assertEquals("text", Files.readString(dir.resolve("/handle")));
      StageOptions options = StageOptions.DEFAULT.withReplace(false);
      assertEquals(
          ErrorCode.INVALID,
          assertThrows(AshlarException.class, () -> fs.stage(Attr.ROOT, "a/b", options)).code());
      Map.of(
              "/handle",
              ErrorCode.EXISTS,
              "/no/f",
              ErrorCode.NOT_FOUND,
              dir.toString(),
              ErrorCode.IS_DIRECTORY,
              "/" + "x".repeat(256),
              ErrorCode.NAME_TOO_LONG)
          .forEach((path, code) ->
              assertEquals(
                  code, assertThrows(AshlarException.class, () -> fs.stage(path, options)).code()));
    }
  }

  @Test
  @Tag("slow")
  void aSmallJvmWithoutFlagsWritesLargeFilesSilently(@TempDir Path local) throws Exception {
    try (Program program = Program.start(local, Application.class, "-Xmx64m", masters)) {
      program.assertSucceedsSilently();
      assertEquals(200L << 20, Files.size(dir.resolve("/copy")));
    }
  }

  @Test
  void pausedProgramKeepsTheFilesAndLocksThatNobodyElseWants(@TempDir Path local) throws Exception {
    try (Program program = Program.start(local, Paused.class, "-Xmx64m", dir.toUri().toString());
        FileChannel wanted = FileChannel.open(other.resolve("wanted"), CREATE, WRITE)) {
      InProcessCluster.await("the locks", () -> Files.exists(other.resolve("ready")));
      program.signal("STOP");
      InProcessCluster.await("the lease to lapse", () -> wanted.tryLock() != null);
      program.signal("CONT");
      program.process().getOutputStream().close();
      program.assertSucceedsSilently();
      assertEquals("ab", Files.readString(other.resolve("log")));
    }
  }

  @Test
  void programWorksWhileItsVirtualThreadsCannotRun(@TempDir Path local) throws Exception {
    String oneCarrier = "-Djdk.virtualThreadScheduler.parallelism=1";
    try (Program program =
        Program.start(local, Starved.class, oneCarrier, dir.toUri().toString())) {
      program.assertSucceedsSilently();
      assertEquals("text", Files.readString(other.resolve("f")));
    }
  }

  /** Blocks the only carrier of virtual threads, then watches, locks and writes a file. */
  static final class Starved {
    private static final Semaphore PINNED = new Semaphore(0);

    private Starved() {}

    /** A virtual thread keeps its carrier while it initializes a class. */
    private static final class Pin {
      static {
        PINNED.release();
        new Semaphore(0).acquireUninterruptibly();
      }
    }

    public static void main(String[] args) throws Exception {
      Thread.startVirtualThread(() -> assertNotNull(new Pin()));
      PINNED.acquire();
      Path dir = Path.of(URI.create(args[0]));
      WatchService watcher = dir.getFileSystem().newWatchService();
      WatchKey key = dir.register(watcher, ENTRY_CREATE);
      try (FileChannel channel = FileChannel.open(dir.resolve("f"), CREATE, WRITE)) {
        assertTrue(channel.lock().isValid());
        channel.write(UTF_8.encode("text"));
      }
      assertEquals(key, watcher.take());
    }
  }

  /** Keeps two files locked until its input ends. It must have lost only the lock of "wanted". */
  static final class Paused {
    private Paused() {}

    public static void main(String[] args) throws IOException {
      Path dir = Path.of(URI.create(args[0]));
      try (FileChannel log = FileChannel.open(dir.resolve("log"), CREATE, WRITE)) {
        FileLock kept = log.lock();
        FileLock lost = FileChannel.open(dir.resolve("wanted"), CREATE, WRITE).lock();
        log.write(UTF_8.encode("a"));
        Files.createDirectory(dir.resolve("ready"));
        assertEquals(-1, System.in.read());
        InProcessCluster.await("the loss to be known", () -> !lost.isValid());
        assertTrue(kept.isValid());
        log.write(UTF_8.encode("b"));
      }
    }
  }

  /** An application in a JVM of its own, without Ashlar's flags and without a logging provider. */
  private record Program(Process process, Path output) implements AutoCloseable {
    static Program start(Path directory, Class<?> main, String flag, String argument)
        throws IOException {
      List<String> classPath =
          Stream.of(System.getProperty("java.class.path").split(":", -1))
              .filter(entry -> !entry.contains("slf4j-jdk14") && !entry.contains("reload4j"))
              .toList();
      Path output = directory.resolve("output");
      ProcessBuilder builder =
          new ProcessBuilder(
              System.getProperty("java.home") + "/bin/java",
              flag,
              "-cp",
              String.join(":", classPath),
              main.getName(),
              argument);
      builder.environment().keySet().removeAll(Set.of("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS"));
      return new Program(
          builder.redirectErrorStream(true).redirectOutput(output.toFile()).start(), output);
    }

    void signal(String name) throws Exception {
      String kill = "kill -" + name + " " + process.pid();
      assertEquals(0, new ProcessBuilder("sh", "-c", kill).start().waitFor());
    }

    void assertSucceedsSilently() throws Exception {
      assertTrue(process.waitFor(3, TimeUnit.MINUTES));
      assertEquals("", Files.readString(output));
      assertEquals(0, process.exitValue());
    }

    @Override
    public void close() {
      process.destroyForcibly();
    }
  }

  /** Puts 200 MiB, then copies them through streams. */
  static final class Application {
    private Application() {}

    public static void main(String[] args) throws IOException {
      try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(args[0]));
          FileWriter out = fs.stage("/large", StageOptions.DEFAULT)) {
        ByteBuffer block = ByteBuffer.allocate(1 << 20);
        new Random(1).nextBytes(block.array());
        for (int i = 0; i < 200; i++) {
          out.write(block.clear());
        }
        out.commit();
      }
      Path large = Path.of(URI.create("ashlar://" + args[0] + "/large"));
      try (InputStream in = Files.newInputStream(large)) {
        Files.copy(in, large.resolveSibling("copy"));
      }
    }
  }
}
