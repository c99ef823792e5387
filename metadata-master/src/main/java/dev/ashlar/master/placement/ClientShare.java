package dev.ashlar.master.placement;

import dev.ashlar.master.placement.ClusterView.DiskView;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.Policy;
import java.util.List;
import java.util.function.LongUnaryOperator;

/**
 * Divides the free space of one device class between the clients and background work. Sizes are raw
 * bytes.
 *
 * <ul>
 *   <li>While hardware is missing, clients keep half of the space that would be free without the
 *       failure. Even under a code that doubles the data, they can then add over a third of what
 *       fitted before. The share is at most a third of the remaining disks.
 *   <li>Background work also leaves a floor of up to 5 % on each disk, so that the disk stays
 *       writable.
 *   <li>In the last third of the nominal free space, new data gets only one parity block.
 * </ul>
 */
public final class ClientShare {
  private static final double MAX_FLOOR = 0.05;

  /** The nominal free space below which a cluster counts as plainly full. */
  private static final double FULL_MARGIN = 0.05;

  /** New data keeps its parity as long as this much of the remaining disks is free. */
  private static final double MAX_SHORTAGE = 0.15;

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
    shortageBytes =
        topology.level() < FeatureLevel.CLIENT_SHARE || !lacksHardware()
            ? 0
            : Math.min(figures.freeBytes() / 3, (long) (MAX_SHORTAGE * remaining));
    // The floor shrinks with the free space, so that a nearly full cluster can still heal.
    floor =
        figures.overflows()
            ? MAX_FLOOR
            : Math.clamp(
                (double) freeBeyondMargin() / Math.max(1, figures.bytes()) / 3, 0, MAX_FLOOR);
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

  /** The same after the disks have received some more bytes. */
  long spareBytesAfter(LongUnaryOperator incoming) {
    return shareBytes == 0
        ? UNLIMITED
        : striped(disk -> freeBytes(disk) - incoming.applyAsLong(disk)).rawBytes() - shareBytes;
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
