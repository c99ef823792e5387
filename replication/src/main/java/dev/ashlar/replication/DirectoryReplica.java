package dev.ashlar.replication;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Guard;
import dev.ashlar.client.Paths;
import dev.ashlar.client.Snapshots;
import dev.ashlar.client.diff.PathDifferences;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.transfer.ChangeSink;
import dev.ashlar.client.transfer.ChangeSource;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.client.transfer.Replica.Point;
import dev.ashlar.client.transfer.TransferCheck;
import dev.ashlar.client.transfer.TreeSender;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.ClusterDirectories;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.message.JobNote;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.directory.LockedVersions;
import dev.ashlar.replication.directory.ReplicatedDirectory;
import dev.ashlar.replication.directory.TreeReceiver;
import dev.ashlar.replication.previous.LabelCheck;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A directory as one side of a replication.
 *
 * @param notices receives messages for the user
 */
public record DirectoryReplica(
    AshlarFileSystem fs, World world, String path, Consumer<String> notices)
    implements ReplicatedDirectory {
  private long directory() throws AshlarException {
    return fs.resolve(path).attr().inode();
  }

  private List<TreeReply.Snapshot> all() throws AshlarException {
    return Calls.orElse(() -> fs.snapshots().list(directory()), List.of(), ErrorCode.NOT_FOUND);
  }

  private static Point point(TreeReply.Snapshot snapshot) {
    return new Point(snapshot.name(), snapshot.guid(), snapshot.createdNs());
  }

  private TreeReply.Snapshot get(Point point) throws AshlarException {
    return all().stream()
        .filter(snapshot -> point(snapshot).equals(point))
        .findFirst()
        .orElseThrow(() ->
            new AshlarException(
                ErrorCode.NOT_FOUND,
                path + "@" + point.name() + " was removed during the transfer"));
  }

  @Override
  public List<Point> snapshots() throws AshlarException {
    return all().stream()
        .filter(snapshot -> !snapshot.name().equals(ReceiveMarker.NAME))
        .map(DirectoryReplica::point)
        .toList();
  }

  @Override
  public Point snapshot(String name, boolean current) throws AshlarException {
    return point(
        fs.snapshots()
            .create(
                new TreeCommand.CreateSnapshot(
                    directory(), name, world.secure().nextLong(), current, 0)));
  }

  @Override
  public void remove(Point snapshot) throws AshlarException {
    long directory = directory();
    guard(directory, snapshot).run(() -> fs.snapshots().delete(directory, snapshot.name()));
  }

  /** Fails with NOT_FOUND if the name now belongs to another snapshot. A guid of 0 matches any. */
  private Guard guard(long directory, Point point) throws AshlarException {
    TreeReply.Snapshot present = fs.snapshots().get(directory, point.name());
    if (point.guid() != 0 && point.guid() != present.guid()) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND, path + "@" + point.name() + " was replaced by another");
    }
    return fs.guard().snapshot(present);
  }

  @Override
  public Protector protector() {
    return new Protections();
  }

  private final class Protections implements Protector {
    @Override
    public Map<String, TreeReply.Protection> protections() throws AshlarException {
      return fs.snapshots().protections(directory());
    }

    @Override
    public void hold(Point snapshot, String holder, String note, @Nullable JobNote job)
        throws AshlarException {
      fs.snapshots().hold(directory(), snapshot.name(), holder, note, job);
    }

    @Override
    public void release(Point snapshot, String holder) throws AshlarException {
      var _ = fs.snapshots().release(directory(), snapshot.name(), holder);
    }

    @Override
    public void lock(Point snapshot, Duration term) throws AshlarException {
      long directory = directory();
      guard(directory, snapshot).run(() -> fs.snapshots().lock(directory, snapshot.name(), term));
    }

    @Override
    public void checkLockTerm(Duration term) throws AshlarException {
      fs.snapshots().checkLockTerm(term);
    }

    @Override
    public Instant trustedTime() throws AshlarException {
      return fs.admin().trustedTime();
    }
  }

  @Override
  public Change.Header header(@Nullable Point base, Point snapshot) {
    return new Change.Header(
        snapshot.name(),
        snapshot.guid(),
        base == null ? "" : base.name(),
        base == null ? 0 : base.guid(),
        0);
  }

  @Override
  public void send(@Nullable Point base, Point snapshot, ChangeSink sink) throws IOException {
    try (var _ = holdWhileOpen(base);
        var _ = holdWhileOpen(snapshot);
        TreeSender sender = new TreeSender(fs, world, sink, null)) {
      sender.skip(ClusterDirectories::isUpload, notices);
      sender.sendTree(base == null ? 0 : get(base).root(), get(snapshot).root());
    }
  }

  @Override
  public void sendDifferences(Replica other, Point base, Point snapshot, ChangeSink sink)
      throws IOException {
    DirectoryReplica copy = (DirectoryReplica) other;
    try (var _ = copy.holdWhileOpen(base);
        var _ = holdWhileOpen(snapshot);
        TreeSender sender = new TreeSender(fs, world, sink, null)) {
      sender.skip(ClusterDirectories::isUpload, notices);
      sender.sendComparison(copy.fs, copy.get(base).root(), get(snapshot).root());
    }
  }

  private Snapshots.Hold holdWhileOpen(@Nullable Point snapshot) throws AshlarException {
    if (snapshot == null) {
      return () -> {};
    }
    TreeReply.Snapshot found = get(snapshot);
    Snapshots.Hold hold = fs.snapshots().holdWhileOpen(directory(), snapshot.name());
    Snapshots.Hold pin = fs.snapshots().pin(found);
    return () -> {
      pin.close();
      hold.close();
    };
  }

  @Override
  public boolean hasContent() throws AshlarException {
    return TreeReceiver.exists(fs, path) && !fs.readdir(directory(), "", 1).entries().isEmpty();
  }

  @Override
  public OptionalLong interrupted() throws AshlarException {
    return TreeReceiver.interrupted(all());
  }

  @Override
  public Receiver receive(Change.Header header, boolean force) throws IOException {
    return TreeReceiver.begin(fs, world, path, header, force, notices);
  }

  @Override
  public void receive(ChangeSource stream, boolean force, Consumer<Change> progress)
      throws IOException {
    Change.Header header = stream.header();
    if (header.volumeBytes() == 0
        && all().stream().noneMatch(taken -> taken.name().equals(header.name()))) {
      check(header.base().isEmpty() ? null : header.baseGuid(), force, false, stream::preview);
    }
    for (TreeReply.Snapshot base : force ? all() : List.<TreeReply.Snapshot>of()) {
      if (!header.base().isEmpty() && base.guid() == header.baseGuid()) {
        LockedVersions.requireNoneSince(fs, base);
      }
    }
    ReplicatedDirectory.super.receive(new LabelCheck(fs, path).checked(stream), force, progress);
  }

  @Override
  public void checkTransfer(Replica source, @Nullable Point base, Point snapshot, boolean force)
      throws IOException {
    if (!(source instanceof DirectoryReplica from)) {
      return;
    }
    new LabelCheck(fs, path).requireReadable(from.fs, from.get(snapshot).root());
    boolean compare = base == null && force && hasContent();
    check(
        base == null ? null : base.guid(),
        force,
        compare,
        sink -> {
          long to = from.get(snapshot).root();
          try (TreeSender sender = TreeSender.outline(from.fs, world, sink)) {
            sender.skip(ClusterDirectories::isUpload);
            if (compare) {
              sender.sendComparison(fs, directory(), to);
            } else {
              sender.sendTree(base == null ? 0 : from.get(base).root(), to);
            }
          }
        });
  }

  /**
   * Checks a transfer in advance, unless {@link TreeReceiver} would refuse it at once, or must
   * first resume or undo another one.
   *
   * @param baseGuid null if the transfer has no base
   */
  private void check(
      @Nullable Long baseGuid, boolean force, boolean compare, TransferCheck.Records records)
      throws IOException {
    String existing = Paths.normalize(path);
    int missing = 0;
    for (; !TreeReceiver.exists(fs, existing); missing++) {
      existing = Paths.parent(existing);
    }
    long top = fs.resolve(existing).attr().inode();
    TransferCheck check = new TransferCheck(fs, world, top);
    if (!check.isNeeded() || interrupted().isPresent()) {
      return;
    }
    TreeReply.Snapshot base =
        all().stream().filter(own -> Objects.equals(own.guid(), baseGuid)).findFirst().orElse(null);
    boolean changed =
        missing == 0 && !compare && PathDifferences.firstChange(fs, base, top) != null;
    if (base == null ? baseGuid != null || changed : changed && !force) {
      return;
    }
    check.addDirectories(missing);
    boolean known =
        base != null && changed
            ? check.addReturn(base.root()) && check.add(base.root(), records)
            : check.add(top, records);
    if (known) {
      check.requireFit();
    }
  }

  @Override
  public void requireComplete() throws AshlarException {
    if (interrupted().isPresent()) {
      throw new AshlarException(
          ErrorCode.CONFLICT,
          "A transfer into "
              + path
              + " has not finished. Let 'replicate' or 'receive' finish it, or restore the newest complete snapshot");
    }
  }
}
