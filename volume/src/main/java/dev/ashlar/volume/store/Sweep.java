package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.log.Epoch;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * The garbage collection of a volume's store: one pass over its index, in address order and in
 * bounded steps. The index has a {@link Version} of a block for each <i>epoch</i>, or state of a
 * volume, that wrote it. An epoch is <i>kept</i> while a volume or a snapshot needs it.
 *
 * <p>A sweep drops the versions that no kept epoch contains, copies the live blocks out of the
 * segments that the {@link SweepPolicy} has chosen, rewrites scattered ranges, and counts the
 * blocks that each epoch has to itself. New epochs may be added between two steps. For one thread.
 */
public final class Sweep {
  private static final int LEAVES_PER_STEP = 64;
  private static final int MAX_BLOCKS_PER_STEP = 4096;

  /** The segment table is written with each commit, so a large store commits less often. */
  private static final int SEGMENTS_PER_COMMIT = 8;

  private static final int STEPS_PER_COMMIT = 256;

  private final Store store;
  private final SweepPolicy policy;
  private final Set<Long> victims;
  private final Mover mover;
  private final Map<Epoch, Long> exclusive = new HashMap<>();
  private final Set<Epoch> counted;
  private final long suspectAtStart;
  private final long unsortedAtStart;

  /** Pages before this position are written again, so that the index can be punched up to it. */
  private final long compactBefore;

  private boolean defragments;
  private boolean moved;
  private long block;
  private long committedBlock;
  private boolean complete = true;
  private long uncommittedBlocks;
  private int uncommittedSteps;
  private long defragmentedBlocks;

  /** Starts the sweep that is due, if any; see {@link SweepPolicy#next}. */
  public static Optional<Sweep> next(SweepPolicy policy, boolean recount, boolean defragment)
      throws AshlarException {
    return policy.next(recount, defragment).map(plan -> new Sweep(policy, plan));
  }

  private Sweep(SweepPolicy policy, SweepPolicy.Plan plan) {
    this.policy = policy;
    store = policy.store;
    victims = plan.victims();
    defragments = plan.defragments();
    mover = new Mover(store, policy.segmentFill(), policy.unreadable);
    counted = store.root.epochs();
    suspectAtStart = store.root.suspectBlocks;
    unsortedAtStart = store.root.unsortedBlocks;
    compactBefore = policy.indexHasGarbage() ? store.index.end() : 0;
  }

  /** Whether it only defragments, and may therefore wait. */
  public boolean isOptional() {
    return defragments && victims.isEmpty();
  }

  /** The block from which an interrupted sweep should go on. */
  public long committedBlock() {
    return committedBlock;
  }

  /** Skips the blocks that an interrupted sweep has done. A complete sweep will have to follow. */
  public void resumeAt(long start) {
    block = start;
    committedBlock = start;
    complete = start == 0;
  }

  /** Whether further steps may copy data. */
  public boolean copies() {
    return defragments || !victims.isEmpty();
  }

  /** Whether it was started to free space. */
  public boolean freesSpace() {
    return !victims.isEmpty() || suspectAtStart > 0;
  }

  public boolean isDefragmenting() {
    return defragments;
  }

  /** Whether the last step has copied data. */
  public boolean hasMoved() {
    return moved;
  }

  /** Leaves the remaining scattered ranges to a later sweep. */
  public void stopDefragmenting() {
    defragments = false;
  }

  public long defragmentedBytes() {
    return defragmentedBlocks * BLOCK_BYTES;
  }

  /** Returns false when the sweep is complete and committed. */
  public boolean step() throws AshlarException {
    defragments &= policy.mayDefragment();
    List<IndexReader.Slot> slots = new ArrayList<>();
    for (long at = block; at < IndexReader.END && slots.size() < LEAVES_PER_STEP; ) {
      slots.add(store.reader.locate(store.root.tree, at));
      at = slots.getLast().end();
    }
    List<IndexPage.Leaf> leaves = store.reader.leaves(slots);
    List<List<Viewers.Piece>> examined = new ArrayList<>();
    Moves moves = new Moves();
    while (examined.size() < slots.size() && !moves.isFull()) {
      int next = examined.size();
      examined.add(examine(slots.get(next), leaves.get(next), moves));
    }
    Map<Viewers.Piece, List<Version>> copies = mover.move(moves.pieces);
    moved = moves.blocks > 0;
    NavigableMap<Long, List<Version>> replaced = new TreeMap<>();
    for (int i = 0; i < examined.size(); i++) {
      List<Version> versions = merge(examined.get(i), copies);
      if (slots.get(i).page().position() < compactBefore
          || !versions.equals(leaves.get(i).versions())) {
        replaced.put(slots.get(i).start(), versions);
      }
    }
    store.index.replace(replaced);
    store.grants.noteCopies(copies.values(), replaced.values());
    if (block == IndexReader.END) {
      finish();
      store.grants.retain(Set.of());
      return false;
    }
    uncommittedBlocks += moves.blocks;
    uncommittedSteps += replaced.isEmpty() ? 0 : 1;
    long segments = policy.isShortOfSpace() ? 1 : SEGMENTS_PER_COMMIT;
    if (uncommittedBlocks >= segments * policy.segmentFill()
        || uncommittedSteps >= STEPS_PER_COMMIT) {
      store.commit();
      store.grants.retain(mover.openSegments());
      committedBlock = block;
      uncommittedBlocks = 0;
      uncommittedSteps = 0;
    }
    return true;
  }

  /** The pieces that one step copies. */
  private final class Moves {
    final List<Viewers.Piece> pieces = new ArrayList<>();
    long blocks;

    void add(Viewers.Piece piece) {
      pieces.add(piece);
      blocks += piece.version().count();
    }

    boolean isFull() {
      return blocks >= Math.min(MAX_BLOCKS_PER_STEP, policy.segmentFill());
    }
  }

  /** Returns the live pieces of a leaf, and advances through it until the moves are full. */
  private List<Viewers.Piece> examine(IndexReader.Slot slot, IndexPage.Leaf leaf, Moves moves)
      throws AshlarException {
    List<Viewers.Piece> live = new ArrayList<>();
    NavigableMap<Long, List<Viewers.Piece>> units = new TreeMap<>();
    for (Viewers.Piece piece : store.viewers().pieces(leaf.versions())) {
      Version version = piece.version();
      if (piece.viewers() == 0) {
        store.segments.count(version, -1);
        policy.lost.noteDropped(version);
        continue;
      }
      live.add(piece);
      if (version.hasData() && version.end() > block) {
        long unit = version.block() - version.block() % Fragmentation.UNIT_BLOCKS;
        units.computeIfAbsent(unit, _ -> new ArrayList<>()).add(piece);
      }
    }
    for (Map.Entry<Long, List<Viewers.Piece>> unit : units.entrySet()) {
      if (moves.isFull() && unit.getValue().getFirst().version().block() > block) {
        block = unit.getValue().getFirst().version().block();
        return live;
      }
      long end = Math.min(slot.end(), unit.getKey() + Fragmentation.UNIT_BLOCKS);
      select(unit.getValue(), end - Math.max(slot.start(), unit.getKey()), moves);
    }
    block = slot.end();
    return live;
  }

  /** Chooses the pieces of one unit that move. */
  private void select(List<Viewers.Piece> unit, long blocks, Moves moves) throws AshlarException {
    Set<Long> drained = defragments ? scatteredSegments(unit, blocks) : Set.of();
    for (Viewers.Piece piece : unit) {
      Version version = piece.version();
      if (piece.viewers() == 1) {
        exclusive.merge(
            piece.soleViewer(), version.end() - Math.max(block, version.block()), Long::sum);
      }
      long segment = Segments.startOf(version.position());
      boolean scattered = drained.contains(segment) && version.count() < Fragmentation.UNIT_BLOCKS;
      // Many long versions may begin in one unit. The next sweep takes the rest.
      if ((scattered || victims.contains(segment))
          && policy.isReadable(segment)
          && moves.blocks < 2 * MAX_BLOCKS_PER_STEP) {
        moves.add(piece);
        defragmentedBlocks += scattered ? version.count() : 0;
      }
    }
  }

  /** The segments in which the current data of a unit is scattered. Its older data moves too. */
  private Set<Long> scatteredSegments(List<Viewers.Piece> unit, long blocks)
      throws AshlarException {
    Map<Integer, List<Version>> byLane = new HashMap<>();
    for (Viewers.Piece piece : unit) {
      if (piece.current()) {
        int lane = piece.version().start().lane();
        byLane.computeIfAbsent(lane, _ -> new ArrayList<>()).add(piece.version());
      }
    }
    Set<Long> segments = new HashSet<>();
    for (List<Version> versions : byLane.values()) {
      if (Fragmentation.isFragmented(versions, blocks)) {
        List<Version> movable = new ArrayList<>();
        for (Version version : versions) {
          if (!policy.isShared(Segments.startOf(version.position()))) {
            movable.add(version);
          }
        }
        if (Fragmentation.isFragmented(movable, blocks)) {
          movable.forEach(version -> segments.add(Segments.startOf(version.position())));
        }
      }
    }
    return segments;
  }

  /**
   * Joins the pieces that continue each other. Epochs with the same descendants are
   * interchangeable, because every new epoch descends from a kept one.
   */
  private static List<Version> merge(
      List<Viewers.Piece> pieces, Map<Viewers.Piece, List<Version>> copies) {
    List<Version> versions = new ArrayList<>();
    Map<Viewers.Range, Integer> lastOfRange = new HashMap<>();
    for (Viewers.Piece piece : pieces) {
      for (Version version : copies.getOrDefault(piece, List.of(piece.version()))) {
        Integer last = lastOfRange.get(piece.range());
        if (last != null && versions.get(last).isContinuedBy(version)) {
          versions.set(last, versions.get(last).extendedBy(version));
        } else {
          lastOfRange.put(piece.range(), versions.size());
          versions.add(version);
        }
      }
    }
    versions.sort(Version.BY_BLOCK);
    return versions;
  }

  private void finish() throws AshlarException {
    if (!complete) {
      store.commit();
      return;
    }
    if (compactBefore > 0) {
      store.requirePagesFrom(compactBefore);
    }
    StoreRoot root = store.root;
    root.kept.replaceAll((epoch, state) ->
        counted.contains(epoch)
            ? new StoreRoot.State(
                state.mappedBlocks(), state.writtenBlocks(), exclusive.getOrDefault(epoch, 0L))
            : state);
    root.suspectBlocks -= suspectAtStart;
    root.unsortedBlocks -= defragments && !policy.hasMetSharedSegment() ? unsortedAtStart : 0;
    root.changed = !counted.equals(root.kept.keySet()) || root.suspectBlocks > 0;
    root.indexStart = Math.max(root.indexStart, compactBefore);
    store.commit();
    if (compactBefore > 0) {
      store.files.punchIndex(compactBefore * BLOCK_BYTES);
      store.files.syncIndex();
      policy.lost.noteIndexRewritten();
    }
  }
}
