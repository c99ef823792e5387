package dev.ashlar.master.placement;

import dev.ashlar.master.placement.ClusterView.DiskView;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.protocol.Policy;
import java.util.List;
import java.util.function.LongUnaryOperator;

/**
 * Divides the free space of one device class between the clients and background work, so that a
 * rebuild does not take all of it. The <i>nominal</i> free space is the space that would be free
 * without the present failures. A <i>spare</i> block is one beyond those that a chunk needs to be
 * readable. Sizes are raw bytes.
 *
 * <ul>
 *   <li>While hardware is missing, clients keep half of the space that would be free without the
 *       failure. Even under a code that doubles the data, they can then add over a third of what
 *       fitted before. The share is at most a third of the remaining disks.
 *   <li>A chunk's first spare block matters more than the parity of new data. It may take all of
 *       that share except what clients need with one parity block.
 *   <li>Background work also leaves a floor of up to 5 % on each disk, so that the disk stays
 *       writable.
 *   <li>In the last third of the nominal free space, new data gets a {@link LeanCode}. That begins
 *       earlier by the space that overwriting all data would take.
 * </ul>
 */
public final class ClientShare {
  private static final double MAX_FLOOR = 0.05;

  /** The nominal free space below which a cluster counts as plainly full. */
  private static final double FULL_MARGIN = 0.05;

  /** New data keeps its parity as long as this much of the remaining disks is free. */
  private static final double MAX_SHORTAGE = 0.15;

  /**
   * The loss of one of three hosts leaves two thirds of the nominal free space. This is a little
   * less, so that the writes of a short outage keep their parity.
   */
  private static final double MAX_SHORTAGE_SHARE = 0.6;

  /** The part of the remaining disks that an estimate leaves for uneven fill and short chunks. */
  private static final double SLACK = 0.03;

  /** For journals, uploads and garbage that is not yet freed. It matters only on small disks. */
  private static final long OPEN_WRITE_BYTES_PER_DISK = 32 << 20;

  private static final long UNLIMITED = Long.MAX_VALUE / 4;

  private final Topology topology;
  private final ClusterView view;
  private final Capacity capacity;
  private final NominalCapacity nominal;
  private final NominalCapacity.Figures figures;
  private final Policy main;
  private final List<Long> serving;
  private final StripedSpace free;
  private final long shareBytes;
  private final long leanShareBytes;
  private final LeanCode lean;
  private final long shortageBytes;
  private final double floor;

  ClientShare(Topology allClasses, boolean ssd, ClusterView anyView) {
    topology = allClasses.ofClass(ssd);
    view = anyView.reported();
    main = NominalCapacity.mainPolicy(topology, ssd);
    capacity = new Capacity(topology, view);
    nominal = new NominalCapacity(allClasses, ssd, view);
    figures = nominal.figures(main, capacity);
    serving = nominal.serving();
    free = striped(this::freeBytes);
    long remaining = striped(this::size).rawBytes();
    shareBytes =
        Math.min(Math.min(figures.freeBytes() / 2, remaining / 3), 2 * figures.missingBytes());
    long promised = NominalCapacity.usable(main, figures.freeBytes()) / 3;
    long fillable = (long) ((1 - SLACK) * remaining);
    lean = LeanCode.fitting(nominal.dataByPolicy(main), promised, fillable, serving.size(), main);
    if (lacksHardware()) {
      long toOverwrite = lean.overwriteBytes(topology, view, serving.size());
      shortageBytes = shortage(remaining, toOverwrite);
      double slack = SLACK * remaining + OPEN_WRITE_BYTES_PER_DISK * serving.size();
      long needed = Math.max((long) toAdd(promised), toOverwrite) + (long) slack;
      leanShareBytes = Math.min(shareBytes, needed);
    } else {
      shortageBytes = 0;
      leanShareBytes = shareBytes;
    }
    // The floor shrinks with the free space, so that a nearly full cluster can still heal.
    floor =
        figures.overflows()
            ? MAX_FLOOR
            : Math.clamp(
                (double) freeBeyondMargin() / Math.max(1, figures.bytes()) / 3, 0, MAX_FLOOR);
  }

  private long shortage(long remaining, long toOverwrite) {
    double lastThird = Math.min(figures.freeBytes() / 3.0, MAX_SHORTAGE * remaining);
    return (long) Math.min(lastThird + toOverwrite, MAX_SHORTAGE_SHARE * figures.freeBytes());
  }

  /** The space that new data takes, if it is doubled until space is short. */
  private double toAdd(long dataBytes) {
    Policy code = lean.of(main, serving.size());
    long last = Math.min(dataBytes, NominalCapacity.usable(code, shortageBytes));
    return NominalCapacity.raw(code, last) + 2.0 * (dataBytes - last);
  }

  private StripedSpace striped(LongUnaryOperator freeOnDisk) {
    return StripedSpace.of(
        serving.stream().mapToLong(disk -> room(disk, freeOnDisk.applyAsLong(disk))).toArray(),
        main.k() + 1);
  }

  private long room(long disk, long freeBytes) {
    return Math.max(0, freeBytes - Capacity.reserve(view.disk(disk)));
  }

  private long freeBytes(long disk) {
    return capacity.freeShare(view.disk(disk));
  }

  private long size(long disk) {
    return view.disk(disk).usedBytes() + freeBytes(disk);
  }

  /** Whether disks are out of service, and no others have made up for them. */
  public boolean lacksHardware() {
    return figures.missingBytes() > 0;
  }

  /** The disks that are out of service and have not been replaced in their place. */
  List<DiskRow> missingDisks() {
    return nominal.missing();
  }

  /** The free space that background work leaves on a disk, besides the usual minimum. */
  long floorBytes(long disk) {
    return (long) (floor * room(disk, size(disk)));
  }

  /** The bytes that background work may still put on a disk before it reaches its floor. */
  public long aboveFloor(long disk) {
    return view.disk(disk).freeBytes() - floorBytes(disk) - Placement.MIN_FREE_BYTES;
  }

  /** The bytes that background work may still take on all disks together; negative if overdrawn. */
  public long spareBytes() {
    return shareBytes == 0 ? UNLIMITED : free.rawBytes() - shareBytes;
  }

  /** The same for blocks of chunks that have no spare block. It is never less. */
  public long bytesForFirstSpares() {
    return shareBytes == 0 ? UNLIMITED : free.rawBytes() - leanShareBytes;
  }

  /**
   * Whether the disks can receive some more bytes.
   *
   * @param firstSpares whether all of them are for chunks without a spare block
   */
  boolean allows(LongUnaryOperator incoming, boolean firstSpares) {
    return shareBytes == 0
        || striped(disk -> freeBytes(disk) - incoming.applyAsLong(disk)).rawBytes()
            >= (firstSpares ? leanShareBytes : shareBytes);
  }

  /** The free space of a disk that clients cannot use, because the other disks have less. */
  public long surplusBytes(long disk) {
    DiskView state = view.disk(disk);
    return state.health().inService()
        ? Math.max(0, room(disk, freeBytes(disk)) - free.bytesPerPosition())
        : 0;
  }

  /** Whether new data must get one parity block, or the free space would not last. */
  boolean isShort() {
    return shortageBytes > 0 && free.rawBytes() <= shortageBytes;
  }

  LeanCode lean() {
    return lean;
  }

  /** The free space at and below which {@link #isShort} holds. */
  long shortageBytes() {
    return shortageBytes;
  }

  StripedSpace free() {
    return free;
  }

  /** The space that would be free without the present failures. */
  long nominalFreeBytes() {
    return figures.freeBytes();
  }

  /** The nominal free space beyond the margin of a plainly full cluster. */
  long freeBeyondMargin() {
    return Math.max(0, figures.freeBytes() - (long) (FULL_MARGIN * figures.bytes()));
  }
}
