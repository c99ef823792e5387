package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileLocks;
import dev.ashlar.client.LockOwner;
import dev.ashlar.client.OpenFile;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.PosixOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.testing.Seed;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests client {@code a}, which has write-back and a grace period like a mount, against an ordinary
 * client {@code b}.
 */
@Tag("extended")
class WriteBackTest {
  private static final Owner USER = new Owner(1000, 100);

  @TempDir static Path clusterDir;
  private static InProcessCluster cluster;
  private static int tests;

  private InterceptedClient intercepted;
  private AshlarFileSystem fs;
  private PosixFileSystem a;
  private PosixFileSystem b;
  private long dir;

  @BeforeAll
  static void start() throws IOException {
    cluster = new InProcessCluster(clusterDir, 1, 3);
    cluster.start();
    try (AshlarFileSystem admin = cluster.connect()) {
      admin.quotas().set(Attr.ROOT, 0, 0); // nothing is delegated below a quota
    }
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @BeforeEach
  void connect() throws IOException {
    intercepted = new InterceptedClient(ClientConfig.of(cluster.address()));
    fs = cluster.connect();
    a =
        new PosixFileSystem(
            intercepted.files(),
            PosixOptions.DEFAULT.withWriteBack(true).withGrace(Duration.ofMinutes(10)));
    b = new PosixFileSystem(fs);
    dir = fs.mkdirs("/t" + ++tests, 0777).inode();
  }

  @AfterEach
  void disconnect() throws IOException {
    try (var _ = intercepted;
        var _ = fs;
        var _ = a;
        var _ = b) {
      reconnect();
    }
  }

  private void cutOff() {
    intercepted.intercept((_, _) -> InterceptedClient.failure(ErrorCode.UNAVAILABLE, "cut off"));
  }

  private void reconnect() {
    intercepted.intercept(InterceptedClient.Interceptor.NONE);
  }

  private static void fails(ErrorCode code, Executable call) {
    AshlarException e = assertThrows(AshlarException.class, call);
    assertEquals(code, e.code(), e.getMessage());
  }

  private static long put(PosixFileSystem client, long directory, String name, String text)
      throws IOException {
    try (OpenFile file = client.create(directory, name, 0644, USER, false)) {
      file.write(0, UTF_8.encode(text));
      return file.inode();
    }
  }

  private static String text(OpenFile file) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate((int) file.size());
    file.read(0, bytes);
    return UTF_8.decode(bytes.flip()).toString();
  }

  private static String text(PosixFileSystem client, long inode) throws IOException {
    try (OpenFile file = client.open(inode, OpenMode.READ)) {
      return text(file);
    }
  }

  /** Every name below a directory, with its attributes and content. */
  private static List<String> describe(PosixFileSystem client, long directory) throws IOException {
    List<String> lines = new ArrayList<>();
    for (MasterReply.Entry entry : client.readdir(directory, "", 1_000).entries()) {
      Attr attr = entry.attr();
      lines.add(entry.name() + " " + attr);
      switch (attr.nodeType()) {
        case DIRECTORY -> lines.addAll(describe(client, attr.inode()));
        case SYMLINK -> lines.add(client.readlink(attr.inode()));
        case FILE -> lines.add(text(client, attr.inode()));
        default -> {}
      }
    }
    return lines;
  }

  @Test
  void committedTreeEqualsTheClientsView() throws Exception {
    Random random = Seed.random();
    for (int round = 0; round < 3; round++) {
      List<Long> directories = new ArrayList<>();
      InProcessCluster.await(
          "a delegation",
          () -> {
            directories.clear();
            directories.add(
                a.mkdir(dir, "root" + random.nextLong(), 02775, new Owner(0, 7)).inode());
            return a.isDelegated(directories.getFirst());
          });
      for (int step = 0; step < 300; step++) {
        try {
          randomOperation(random, directories);
        } catch (AshlarException e) {
          assertTrue(
              Set.of(
                      ErrorCode.EXISTS,
                      ErrorCode.NOT_FOUND,
                      ErrorCode.NOT_EMPTY,
                      ErrorCode.IS_DIRECTORY,
                      ErrorCode.NOT_DIRECTORY)
                  .contains(e.code()),
              e::toString);
        }
      }
      assertTrue(a.isDelegated(directories.getFirst()));
      assertEquals(describe(a, directories.getFirst()), describe(b, directories.getFirst()));
    }
  }

  private void randomOperation(Random random, List<Long> directories) throws IOException {
    long parent = directories.get(random.nextInt(directories.size()));
    long other = directories.get(random.nextInt(directories.size()));
    String name = "f" + random.nextInt(4);
    String second = "f" + random.nextInt(4);
    String directory = "d" + random.nextInt(3);
    if (a.getattr(parent).links() == 0 || a.getattr(other).links() == 0) {
      return;
    }
    switch (random.nextInt(10)) {
      case 0 -> directories.add(a.mkdir(parent, directory, 0750, USER).inode());
      case 1 -> a.rmdir(parent, directory);
      case 2 -> a.symlink(parent, "link", name, USER);
      case 3 -> a.mknod(parent, "device", NodeType.BLOCK_DEVICE, 0600, 5, USER);
      case 4 -> a.unlink(parent, name);
      case 5 -> {
        if (parent != other || !name.equals(second)) {
          renameUnlessLinked(parent, name, other, second);
        }
      }
      case 6 ->
          a.setattr(
              a.lookup(parent, name).inode(),
              random.nextBoolean()
                  ? AttrChange.NONE.mode(0600).uid(5)
                  : AttrChange.NONE.modifiedNs(7));
      case 7 -> a.link(a.lookup(parent, name).inode(), other, second);
      default -> {
        try (OpenFile file = a.create(parent, name, 0644, USER, true)) {
          file.append(UTF_8.encode("x".repeat(random.nextInt(3) * random.nextInt(9_000))));
        }
      }
    }
  }

  /** A rename between two names of one file would end the delegation. */
  private void renameUnlessLinked(long parent, String name, long newParent, String newName)
      throws IOException {
    if (a.lookup(parent, name).links() == 1) {
      a.rename(parent, name, newParent, newName, false, false);
    }
  }

  @Test
  void manyFilesShareAFewCommands() throws Exception {
    AtomicInteger commands = new AtomicInteger();
    long root = a.mkdir(dir, "root", 0755, USER).inode();
    intercepted.intercept((request, forward) -> {
      if (request instanceof Command && !(request instanceof CommitFiles)) {
        commands.incrementAndGet();
      }
      return forward.get();
    });
    for (int i = 0; i < 3_000; i++) {
      a.setattr(put(a, root, "f" + i, "text " + i), AttrChange.NONE.mode(0600));
    }
    a.sync();
    assertTrue(commands.get() < 100, commands + " commands besides the packs");
    assertEquals(3_000, intercepted.files().getattr(root).size()); // does not recall the delegation
    assertEquals("text 2999", text(b, b.lookup(root, "f2999").inode()));
  }

  @Test
  void aLinkToALargeFileKeepsTheDelegation() throws Exception {
    long root = a.mkdir(dir, "root", 0755, USER).inode();
    String text = "x".repeat(3 << 20);
    assertEquals(text.length(), a.link(put(a, root, "large", text), root, "link").size());
    assertTrue(a.isDelegated(root));
    assertEquals(describe(a, root), describe(b, root));
  }

  @Test
  void openFilesSurviveRecallGrowthAndUnlink() throws Exception {
    long root = a.mkdir(dir, "root", 0755, USER).inode();
    try (OpenFile recalled = a.create(root, "recalled", 0644, USER, true);
        OpenFile reader = a.open(recalled.inode(), OpenMode.READ);
        OpenFile grown = a.create(root, "grown", 0644, USER, true);
        OpenFile unlinked = a.create(root, "unlinked", 0644, USER, true)) {
      List<OpenFile> files = List.of(recalled, grown, unlinked);
      for (OpenFile file : files) {
        file.append(UTF_8.encode("one"));
      }
      grown.write(1 << 20, UTF_8.encode("end"));
      a.unlink(root, "unlinked");
      assertEquals("one", text(b, b.lookup(root, "recalled").inode()));
      b.unlink(root, "recalled");
      for (OpenFile file : files) {
        file.write(3, UTF_8.encode("two"));
        assertTrue(text(file).startsWith("onetwo"));
      }
      assertEquals("onetwo", text(reader));
      assertEquals(9, a.allocatedBytes(grown.sync()));
    }
  }

  @Test
  void aSynchronousChangeFollowsTheQueuedOnes() throws Exception {
    long root = a.mkdir(dir, "root", 0755, USER).inode();
    put(a, root, "f", "text");
    a.symlink(dir, "done", "root", USER);
    assertEquals(4, intercepted.files().lookup(root, "f").size());
    a.rename(dir, "root", dir, "moved", false, false);
    assertEquals("text", text(a, a.lookup(a.lookup(dir, "moved").inode(), "f").inode()));
  }

  @Test
  void stalledClientLosesOnlyContendedDelegations() throws Exception {
    try (OpenFile kept = a.create(dir, "kept", 0644, USER, true);
        OpenFile locked = a.open(put(b, dir, "locked", "old"), OpenMode.READ);
        OpenFile unnamed = a.createUnnamed(dir, 0644, USER)) {
      OpenFile taken = a.create(dir, "taken", 0644, USER, true);
      LockOwner keptLock = new LockOwner(kept.inode(), LockOwner.Kind.FLOCK, 1, 0);
      LockOwner lostLock = new LockOwner(locked.inode(), LockOwner.Kind.FLOCK, 1, 0);
      for (LockOwner owner : List.of(keptLock, lostLock)) {
        a.locks().lock(owner, 0, FileLocks.END, true);
      }
      long root = a.mkdir(dir, "root", 0755, USER).inode();
      intercepted.intercept((request, forward) ->
          request instanceof ExtentRequest.Renew || request instanceof MasterRequest.StatFs
              ? forward.get()
              : InterceptedClient.failure(ErrorCode.UNAVAILABLE, "cut off"));
      long queued = put(a, root, "queued", "mine");
      for (OpenFile file : List.of(kept, taken, unnamed)) {
        file.append(UTF_8.encode("mine"));
      }
      cutOff();

      b.locks().lock(lostLock, 0, FileLocks.END, true); // waits for the lease to lapse
      put(b, dir, "taken", "theirs");
      reconnect();

      a.sync();
      kept.force();
      a.link(unnamed.sync().inode(), dir, "named");
      for (long inode : List.of(kept.inode(), unnamed.inode(), queued)) {
        assertEquals("mine", text(b, inode));
      }
      InProcessCluster.await("the lost lock to be noticed", () -> !a.locks().holds(lostLock));
      assertTrue(b.locks().tryLock(keptLock, 0, FileLocks.END, true).isEmpty());
      fails(ErrorCode.LEASE_LOST, () -> text(locked));
      fails(ErrorCode.LEASE_LOST, taken::flush);
      taken.closeInBackground();
      try (OpenFile again = a.open(taken.inode(), OpenMode.READ)) {
        fails(ErrorCode.LEASE_LOST, again::force);
        again.force();
        assertEquals("theirs", text(again));
      }
    }
  }

  @Test
  void aRevokedDelegationLeavesAPrefixAndIsReported() throws Exception {
    long root = a.mkdir(dir, "root", 0755, USER).inode();
    OpenFile intact = a.open(put(b, dir, "intact", "text"), OpenMode.READ);
    put(a, root, "synced", "text");
    a.sync();
    intercepted.intercept((request, forward) ->
        request instanceof CommitFiles
            ? InterceptedClient.failure(ErrorCode.UNAVAILABLE, "cut off")
            : forward.get());
    put(a, root, "queued", "text");
    cutOff();
    assertEquals(
        List.of("synced"),
        b.readdir(root, "", 9).entries().stream().map(MasterReply.Entry::name).toList());
    reconnect();
    InProcessCluster.await("the revocation to be noticed", () -> !a.isDelegated(root));
    fails(ErrorCode.LEASE_LOST, () -> a.rename(dir, "root", dir, "complete", false, false));
    try (intact) {
      intact.force();
    }
    a.sync(dir);
    fails(ErrorCode.LEASE_LOST, () -> a.sync(root));
    a.sync(root);
    fails(ErrorCode.LEASE_LOST, a::sync);
    fails(ErrorCode.NOT_FOUND, () -> a.lookup(root, "queued"));
    put(a, root, "later", "text");
    a.sync();
  }

  @Test
  void aFileThatIsLargerThanAChunkIsNotQueued() throws Exception {
    fs.setxattr(dir, "ashlar.policy", "rs-2-1-64k-64k".getBytes(UTF_8), false, false);
    String text = "x".repeat(200_000);
    assertEquals(text, text(b, put(a, a.mkdir(dir, "root", 0755, USER).inode(), "f", text)));
  }
}
