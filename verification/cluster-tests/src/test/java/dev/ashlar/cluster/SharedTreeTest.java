package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.nio.AshlarFileSystemProvider;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.cluster.TreeModel.Outcome;
import dev.ashlar.cluster.TreeOperation.Access;
import dev.ashlar.cluster.TreeOperation.Kind;
import dev.ashlar.cluster.TreeWorkload.Actor;
import dev.ashlar.host.server.BusyWorkload;
import dev.ashlar.http.HttpServer;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.s3.S3Gateway;
import dev.ashlar.s3.rules.StorageClasses;
import dev.ashlar.testing.Seed;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.FileSystem;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Drives one tree through all interfaces of a busy, secure cluster. A step is a few calls, after
 * which every interface must show the {@link TreeModel}.
 */
@Tag("extended")
@NullMarked
class SharedTreeTest {
  private static final String WRITE_BACK = "mount --writeback";

  /**
   * Matches the interfaces' messages for real failures, as opposed to the refusals that the model
   * predicts.
   */
  private static final Pattern FAILURE =
      Pattern.compile("Input/output error|Stale file handle|No master|may or may not|met a bug");

  private static final int DELEGATED_INODES = 65_536;

  @TempDir private Path dir;
  private final Random random = Seed.random();
  private final TreeModel model = new TreeModel();
  private final Deque<AutoCloseable> resources = new ArrayDeque<>();
  private final List<Actor> actors = new ArrayList<>();
  private final List<String> history = new ArrayList<>();
  private InProcessCluster cluster;
  private AshlarFileSystem admin;

  @BeforeEach
  void start() throws IOException {
    VolumeRig.require("root and FUSE", "[ $UID = 0 -a -w /dev/fuse ]");
    cluster = closeLater(new InProcessCluster(dir, 1, 3));
    cluster.secure();
    cluster.start();
    admin = closeLater(cluster.connect());
    for (String top : TreeModel.TOP) {
      admin.mkdirs(TreeDriver.ROOT + top, 0755);
    }
    admin.setattr(inode(TreeModel.HOME), AttrChange.NONE.uid(TreeModel.USER));

    PeerIdentity client = PeerIdentity.of("client", IdentityRole.CLIENT);
    connect(Access.ADMIN, PeerIdentity.of("operator", IdentityRole.ADMIN));
    connect(Access.USER, client.withUser(TreeModel.USER, TreeModel.USER));
    connect(Access.PATH, client.withPath(TreeDriver.ROOT + TreeModel.HOME));
    connect(Access.READ_ONLY, client.withReadOnly(true));
    serveS3(closeLater(cluster.connect(cluster.issue(client))));
    mount("mount", cluster.issueDirectory(client));
    mount(WRITE_BACK, cluster.issueDirectory(client));
  }

  @AfterEach
  void stop() throws Exception {
    if (!resources.isEmpty()) {
      try (var _ = resources.removeLast()) {
        stop();
      }
    }
  }

  private <T extends AutoCloseable> T closeLater(T resource) {
    resources.push(resource);
    return resource;
  }

  private void add(String name, Access access, TreeDriver driver) {
    actors.add(new Actor(name, access, closeLater(driver)));
  }

  private long inode(String path) throws IOException {
    return admin.resolve(TreeDriver.ROOT + path).attr().inode();
  }

  private void connect(Access access, PeerIdentity identity) throws IOException {
    String credentials = cluster.issueDirectory(identity).toString();
    FileSystem nio =
        new AshlarFileSystemProvider()
            .newFileSystem(
                URI.create("ashlar://" + cluster.address() + "/"),
                Map.of("credentials", credentials));
    add("java.nio", access, new PathDriver(nio.getPath(TreeDriver.ROOT), nio));
    add("Hadoop", access, new HadoopDriver(cluster.address(), credentials));
    add("command", access, new CommandDriver(cluster.address(), credentials, dir.resolve("put")));
  }

  private void serveS3(AshlarFileSystem host) throws IOException {
    S3Gateway.Settings settings =
        new S3Gateway.Settings(
            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
            TreeModel.parent(TreeDriver.ROOT),
            "",
            null,
            Duration.ofDays(1),
            HttpServer.Limits.DEFAULT,
            false,
            StorageClasses.NONE);
    int port =
        closeLater(new S3Gateway(host, settings, InstantSource.system(), (_, _, _, _) -> {}))
            .port();
    for (Access access : List.of(Access.ADMIN, Access.READ_ONLY, Access.OTHER_BUCKET)) {
      var key =
          admin
              .accessKeys()
              .create(
                  "key-" + actors.size(),
                  List.of(access == Access.OTHER_BUCKET ? "other" : TreeDriver.BUCKET),
                  access == Access.READ_ONLY);
      add("S3", access, new S3Driver(S3GatewayTest.connect("127.0.0.1:" + port, key)));
    }
  }

  private void mount(String command, Path credentials) throws IOException {
    Path point = Files.createTempDirectory(dir, "mount");
    List<String> words = new ArrayList<>(List.of(command.split(" ", -1)));
    words.addAll(List.of(point.toString(), "--path=" + TreeDriver.ROOT));
    words.addAll(List.of("--credentials=" + credentials, "--log=" + point + ".log"));
    cluster.run(words.toArray(String[]::new)).mustSucceed();
    List<String> umount = List.of("umount", "-cfl", point.toString());
    add(command, Access.ADMIN, new PathDriver(point, () -> Shell.run(VolumeRig.LIMIT, umount)));
  }

  @Test
  void everyInterfaceShowsTheModel() throws IOException {
    run(20);
  }

  @Test
  @Tag("slow")
  void longRunCoversEveryCase() throws IOException {
    assertEquals(Set.of(), run(500).missing(), "cases that never occurred");
    assertTrue(admin.mkdirs("/last", 0755).inode() > DELEGATED_INODES, "no delegation was granted");
  }

  private TreeWorkload run(int steps) {
    TreeWorkload workload = new TreeWorkload(random, model, actors);
    try {
      for (int step = 0; step < steps; step++) {
        history.add("step " + step);
        if (step % 20 == 0) {
          BusyWorkload.prepare(admin);
        } else if (step % 20 == 5) {
          admin.quotas().set(Attr.ROOT, 0, 0); // nothing is delegated below a quota
        }
        for (List<Actor> candidates : workload.step()) {
          call(workload.next(candidates));
        }
        verify();
      }
    } catch (IOException | RuntimeException | AssertionError e) {
      throw new AssertionError(
          String.join("\n", history) + "\nfailed with -Dashlar.seed=" + Seed.value() + ": " + e, e);
    }
    return workload;
  }

  @Test
  @Tag("slow")
  void versionsAndLocksHoldThroughEveryInterface() throws IOException {
    new VersionedTree(random, admin, actors).run();
  }

  private void call(TreeWorkload.Call call) throws IOException {
    TreeOperation op = call.op();
    Outcome outcome = call.prediction().outcome();
    history.add("  " + call.actor() + " " + op + " -> " + outcome);
    InProcessCluster.await("closed files to stop counting", () -> nothingIsPending(op));
    if (outcome == Outcome.DONE && op.kind() == Kind.RESTORE) {
      awaitWriters(); // or the restore may ask to be run again
    }
    if (outcome == Outcome.DONE) {
      call.actor().driver().apply(op);
      if (call.actor().driver() instanceof S3Driver) {
        share(op.kind() == Kind.CLONE ? op.target() : op.path());
      }
    } else {
      IOException refusal = assertThrows(IOException.class, () -> call.actor().driver().apply(op));
      history.add("    " + refusal);
      assertFalse(
          FAILURE.matcher(refusal.toString()).find(), "the call failed instead of being refused");
    }
    call.prediction().effect().run();
    if (outcome == Outcome.OVER_QUOTA) {
      awaitWriters(); // the release tries the refused write again, and the next call may make room
    }

    if (outcome == Outcome.DONE && op.kind() == Kind.RESTORE) {
      model.nameNewestSnapshot(
          op.path(), admin.snapshots().list(inode(op.path())).getLast().name());
    }
  }

  /** S3 creates private files and directories, while every user can read those of the model. */
  private void share(String path) throws IOException {
    for (String at = path;
        at.length() > 1 && !at.contains(TreeModel.SNAPSHOTS);
        at = TreeModel.parent(at)) {
      Attr found = Subtrees.find(admin, inode(""), at);
      if (found != null && (found.mode() & 0044) == 0) {
        admin.setattr(found.inode(), AttrChange.NONE.mode(found.mode() | 0044));
      }
    }
  }

  /** The kernel releases a file only after close has returned. */
  private void awaitWriters() throws IOException {
    for (Map.Entry<String, String> entry : model.view().entrySet()) {
      if (!entry.getValue().equals(TreeDriver.DIRECTORY)
          && !entry.getKey().contains(TreeModel.SNAPSHOTS)) {
        long file = inode(entry.getKey());
        InProcessCluster.await(
            "the writer of " + entry.getKey(), () -> admin.leaseHolder(file).isEmpty());
      }
    }
  }

  /**
   * A mount releases a closed file after a short delay, and the model does not count the data of
   * unlinked files.
   */
  private boolean nothingIsPending(TreeOperation next) throws IOException {
    List<TreeReply.Quota> quotas =
        admin.quotas().list().stream().filter(quota -> quota.directory() != Attr.ROOT).toList();
    if (next.kind() == Kind.RENAME && !quotas.isEmpty()) { // a directory takes such data along
      quotas = new ArrayList<>();
      for (String top : TreeModel.TOP) {
        quotas.add(new TreeReply.Quota(inode(top), top, 0, 0, TreeReply.Totals.NONE));
      }
    }
    return admin.quotas().pending(quotas).stream().allMatch(pending -> pending.unnamedBytes() == 0);
  }

  /**
   * Reads through the interfaces in random order, because only the first reader sees a mount's
   * unflushed queue.
   */
  private void verify() throws IOException {
    List<Actor> readers = new ArrayList<>(actors);
    readers.removeIf(a -> a.access() == Access.PATH || a.access() == Access.OTHER_BUCKET);
    Collections.shuffle(readers, random);
    Set<String> asked = new TreeSet<>();
    for (Actor reader : readers) {
      if (asked.add(reader.name())) {
        history.add("  reading through " + reader);
        requireModel(reader);
        history.removeLast();
      }
    }
  }

  private void requireModel(Actor reader) throws IOException {
    Map<String, String> expected = new TreeMap<>(model.view());
    expected.remove("");
    Map<String, String> shown = reader.driver().view(model.roots());
    if (reader.driver() instanceof S3Driver) { // which shows a directory only if it has objects
      expected
          .entrySet()
          .removeIf(entry ->
              entry.getValue().equals(TreeDriver.DIRECTORY) && !shown.containsKey(entry.getKey()));
    }
    if (!shown.equals(expected)) {
      Map<String, String> surplus = new TreeMap<>(shown);
      surplus.entrySet().removeAll(expected.entrySet());
      expected.entrySet().removeAll(shown.entrySet());
      throw new IOException("It shows " + surplus + " instead of " + expected);
    }
  }

  @Test
  void writerOfABucketCannotPublishItOrTakeOverItsVersions() throws IOException {
    long bucket = inode("");
    admin.setattr(bucket, AttrChange.NONE.mode(0777));
    PeerIdentity member =
        PeerIdentity.of("member", IdentityRole.CLIENT).withUser(TreeModel.USER, TreeModel.USER);
    AshlarFileSystem user = closeLater(cluster.connect(cluster.issue(member)));
    user.setxattr(bucket, "user.s3.tags", new byte[0], false, false);
    for (String setting : List.of("policy", "acl", "versioning")) {
      assertThrows(
          AshlarException.class,
          () -> user.setxattr(bucket, "user.s3." + setting, new byte[0], false, false));
    }
    assertThrows(AshlarException.class, () -> user.mkdir(bucket, ".s3-versions", 0777));
  }
}
