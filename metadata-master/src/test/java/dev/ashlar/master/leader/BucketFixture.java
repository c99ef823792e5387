package dev.ashlar.master.leader;

import dev.ashlar.master.config.Timing;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.query.ObjectQueries;
import dev.ashlar.master.query.TreeQueries;
import dev.ashlar.master.server.LocalReplicator;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeRequest;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;

/**
 * A bucket with the one key {@link #KEY}, on a state machine behind the leader's {@link
 * LockService}. Only the test moves the clocks, which start at the present.
 */
final class BucketFixture {
  static final String KEY = "k";
  static final long HOUR = 3_600_000;
  static final long DAY = 24 * HOUR;

  /** A listed version. */
  record Listed(String id, long inode, boolean latest) {}

  final long bucket;
  long nowMs = System.currentTimeMillis();

  /** The error of the leader's wall clock. The chunk server's clock is right. */
  long leaderErrorMs;

  boolean serverReported = true;

  /** The settings of the next leader. */
  Timing timing = Timing.DEFAULT;

  private final MemoryStore store = new MemoryStore();
  private final Metadata metadata = new Metadata(new Log(), store, RealWorld.INSTANCE, null);
  private LockService locks;
  private long leaders;
  private long sequence;

  /** Applies each entry with a new state machine, so nothing survives outside the store. */
  private final class Log extends LocalReplicator {
    Log() {
      super(store, 0);
    }

    @Override
    public CompletableFuture<byte[]> propose(byte[] command) {
      return new LocalReplicator(store, (nowMs + leaderErrorMs) * 1_000_000).propose(command);
    }
  }

  BucketFixture(int level) throws AshlarException {
    failOver();
    metadata.proposeAndWait(
        new ContentLogCommand.InitAtLevel(
            new LogCommand.InitCluster(1, "mirror-1", 1, new byte[32]), level));
    metadata.proposeAndWait(new ContentLogCommand.CountUsage());
    submit(new Command.OpenSession("test"));
    bucket = mkdir("bucket");
  }

  long mkdir(String name) throws AshlarException {
    return ((MasterReply.AttrReply) submit(new Command.Mkdir(Attr.ROOT, name, 0755, 0, 0)))
        .attr()
        .inode();
  }

  void upgrade(int level) throws AshlarException {
    metadata.proposeAndWait(new ContentLogCommand.RaiseLevel(level));
  }

  /** Starts a new term, whose duties have not run yet. */
  void failOver() {
    locks =
        new LockService(
            metadata,
            timing,
            new ClockReader(
                ++leaders, () -> nowMs * 1_000_000, () -> nowMs + leaderErrorMs, this::offsets));
  }

  private Optional<LongSummaryStatistics> offsets() {
    return Optional.of(LongStream.of(-leaderErrorMs).summaryStatistics())
        .filter(_ -> serverReported);
  }

  /** Lets time pass, and runs the leader's duties before and after each hour. */
  void pass(long ms) {
    locks.run();
    for (long endMs = nowMs + ms; nowMs < endMs; locks.run()) {
      nowMs += HOUR;
    }
  }

  /** Submits a command as the leader does. */
  Message submit(Command command) throws AshlarException {
    if (command instanceof CommitFiles commit) {
      locks.admit(commit);
    }
    return apply(command instanceof ObjectCommand m ? prepare(m) : command);
  }

  /** Returns the command that the leader would append to the log. */
  ObjectCommand prepare(ObjectCommand command) {
    return locks.prepare(command);
  }

  /** Takes the snapshot "s" of the bucket, and returns its root. */
  long snapshot() throws AshlarException {
    var create = new TreeCommand.CreateSnapshot(bucket, "s", 1, true, 0);
    return ((TreeReply.SnapshotPage) submit(create)).snapshots().getFirst().root();
  }

  /** The changed inodes, as replication and a restore find them. */
  List<TreeReply.Difference> changesSince(long snapshot) {
    var compare = new TreeRequest.Compare(snapshot, bucket, false, new byte[0]);
    return ((TreeReply.Differences) metadata.read(t -> new TreeQueries(t, null).answer(compare)))
        .differences();
  }

  /** Appends a command to the log as it is. */
  Message apply(Command command) throws AshlarException {
    return metadata.proposeAndWait(
        new LogCommand.ClientCommand(1, ++sequence, sequence, command, ""));
  }

  /** Lets the client change old versions, as a transfer may. */
  void lockTree() throws AshlarException {
    long lease = ((PosixReply.Granted) apply(new PosixCommand.OpenClientLease())).token();
    var range = new PosixCommand.LockRange(ReceiveMarker.TREE_LOCK_START, Long.MAX_VALUE, true);
    var _ =
        apply(
            new PosixCommand.SetLocks(
                lease, new PosixCommand.LockKey(bucket, false, 1), 0, List.of(range)));
  }

  void versioning(boolean enabled) throws AshlarException {
    submit(new ObjectCommand.SetVersioning(bucket, enabled));
  }

  /** Stores an object as a gateway does. Returns its inode. */
  long put(CommitFiles.Xattr... xattrs) throws AshlarException {
    return commit(bucket, KEY, true, xattrs);
  }

  /** Replaces a file as a mount or a file command does. Returns its inode. */
  long replaceFile(long directory, String name, CommitFiles.Xattr... xattrs)
      throws AshlarException {
    return commit(directory, name, false, xattrs);
  }

  private long commit(long directory, String name, boolean isObject, CommitFiles.Xattr... xattrs)
      throws AshlarException {
    nowMs++;
    var file =
        CommitFiles.File.packed(
            new CommitFiles.Created(0644, 0, 0, ""),
            0,
            0,
            0,
            0,
            new CommitFiles.Name(
                directory,
                List.of(),
                0755,
                isObject,
                name,
                CommitFiles.Condition.ANY,
                List.of(xattrs)));
    var reply =
        (ExtentReply.FilesCommitted)
            submit(new CommitFiles(0, 0, 0, List.of(), List.of(file), Allocation.NONE));
    if (reply.outcomes().getFirst().refusal() != null) {
      throw reply.refusal(0).exception();
    }
    return reply.attr().inode();
  }

  ObjectCommand.Delete deletion(String version, boolean bypassGovernance) {
    return new ObjectCommand.Delete(
        bucket,
        KEY,
        version,
        CommitFiles.Condition.ANY,
        false,
        bypassGovernance,
        ClockReading.NONE);
  }

  void delete(String version) throws AshlarException {
    submit(deletion(version, false));
  }

  private MasterReply query(ObjectRequest request) {
    return metadata.read(t -> new ObjectQueries(t).answer(request));
  }

  /** The versions of the key, newest first. */
  List<Listed> list() {
    var range = new ObjectRequest.ListObjects(bucket, "", "", new byte[0], 1_000);
    return ((ObjectReply.Page) query(new ObjectRequest.ListVersions(range)))
        .items().stream().map(item -> describe(item.node())).toList();
  }

  /** Returns null if the version does not exist. */
  Listed find(String version) {
    return find(KEY, version);
  }

  Listed find(String key, String version) {
    var find = new ObjectRequest.Find("/", "bucket", key, List.of(), 0);
    var reply = (ObjectReply.ResolvedObject) query(new ObjectRequest.ResolveObject(find, version));
    return reply.found().object() == null ? null : describe(reply.found().object());
  }

  private static Listed describe(ObjectReply.Node node) {
    ObjectVersion version = ObjectVersion.parse(node.xattr(ObjectVersion.XATTR));
    return new Listed(version.name(), node.attr().inode(), version.latest());
  }

  int level() {
    return metadata.level();
  }

  long versionOf(long inode) {
    return metadata.read(t -> t.inode(inode).attr().version());
  }

  /** The directory with the old versions of the key, or 0. */
  long archive() {
    return metadata.read(t -> {
      var top = t.entry(bucket, ObjectVersion.DIRECTORY);
      return top == null ? 0 : t.entry(top.inode(), KEY).inode();
    });
  }
}
