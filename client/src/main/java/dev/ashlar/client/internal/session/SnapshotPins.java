package dev.ashlar.client.internal.session;

import dev.ashlar.client.previous.PreviousMasters;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.NodeRequest;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeRequest;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a client from reading a later snapshot in place of one that was removed. The inodes of a
 * snapshot name only its slot, which is reused. So the answer to a query about such an inode counts
 * only if the slot still has the same snapshot afterwards. Thread-safe.
 */
public final class SnapshotPins {
  /** Ids only grow, so a slot's snapshot is the expected one if its id is below a limit. */
  private record Pin(int slot, long limit) {}

  private final MasterConnection connection;
  private final List<Pin> pins = new CopyOnWriteArrayList<>();

  /** The limit of all slots. */
  private volatile long limit = Long.MAX_VALUE;

  SnapshotPins(MasterConnection connection) {
    this.connection = connection;
  }

  /** Pins one snapshot. Returns the action that ends the pin. */
  public Runnable pin(TreeReply.Snapshot snapshot) {
    Pin pin = new Pin(SnapshotIds.slot(snapshot.root()), snapshot.id() + 1);
    pins.add(pin);
    return () -> pins.remove(pin);
  }

  /** Pins all present snapshots for good, which makes later ones unreadable. */
  public void pinExisting() throws AshlarException {
    TreeReply.Slot any = owner(0);
    if (any != null) {
      limit = any.nextId();
    }
  }

  /** The id of the snapshot that has the slot of an inode now, or 0 if there is none. */
  public long ownerOf(long inode) throws AshlarException {
    int slot = SnapshotIds.slot(inode);
    TreeReply.Slot now = slot > 0 && slot <= SnapshotIds.MAX_SLOT ? owner(slot) : null;
    return now == null ? 0 : now.snapshot();
  }

  /** Call it after the masters have answered a query, and before the answer is used. */
  void confirm(MasterRequest answered) throws AshlarException {
    if (pins.isEmpty() && limit == Long.MAX_VALUE) {
      return;
    }
    int[] slots =
        inodes(answered)
            .mapToInt(SnapshotIds::slot)
            .filter(slot -> slot > 0 && slot <= SnapshotIds.MAX_SLOT)
            .distinct()
            .toArray();
    for (int slot : slots) {
      long below =
          pins.stream()
              .filter(pin -> pin.slot == slot)
              .mapToLong(Pin::limit)
              .reduce(limit, Math::min);
      TreeReply.Slot now = below == Long.MAX_VALUE ? null : owner(slot);
      if (now != null && (now.snapshot() == 0 || now.snapshot() >= below)) {
        throw new AshlarException(
            ErrorCode.CONFLICT,
            "A snapshot that this command reads was removed or replaced after the command began, so it has stopped: see 'ashlar snapshot list', and run it again",
            ErrorReason.TARGET_CHANGED,
            "");
      }
    }
  }

  /** Returns null if the masters cannot tell. */
  private TreeReply.@Nullable Slot owner(int slot) throws AshlarException {
    return PreviousMasters.slotOrNull(
        () -> new Attempts(connection).run(new TreeRequest.GetSlot(slot), TreeReply.Slot.class));
  }

  /** The inodes that a query reads. A given version of a file is the same in every snapshot. */
  private static LongStream inodes(MasterRequest query) {
    return switch (query) {
      case MasterRequest.Lookup m -> LongStream.of(m.parent());
      case MasterRequest.GetAttr m -> LongStream.of(m.inode());
      case MasterRequest.ReadDir m -> LongStream.of(m.inode());
      case MasterRequest.ReadLink m -> LongStream.of(m.inode());
      case MasterRequest.GetXattr m -> LongStream.of(m.inode());
      case MasterRequest.ListXattrs m -> LongStream.of(m.inode());
      case ExtentRequest.GetExtents m when m.version() == ExtentCommand.LATEST ->
          LongStream.of(m.inode());
      case ExtentRequest.GetUsage m -> LongStream.of(m.inode());
      case ExtentRequest.LeaseVersion m -> LongStream.of(m.inode());
      case TreeRequest.Compare m -> LongStream.of(m.from(), m.to());
      case TreeRequest.FindClones m -> LongStream.of(m.from(), m.to());
      case TreeRequest.LocateFiles m -> LongStream.of(m.directory());
      case TreeRequest.GetFrozenAttr m -> LongStream.of(m.inode());
      case TreeRequest.ListFrozenSettings m -> LongStream.of(m.directory());
      case NodeRequest.Query m ->
          LongStream.concat(
              m.links().stream().mapToLong(NodeRequest.Link::parent),
              m.query() == null ? LongStream.empty() : inodes(m.query()));
      default -> LongStream.empty();
    };
  }
}
