package dev.ashlar.volume.store;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.log.Epoch;
import java.util.BitSet;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Works out which blocks of other volumes' lanes a volume of a store may read: those that its own
 * epochs see. Only the volumes with limited credentials need that. The grants of a freed segment
 * stay, because a reader may have pinned an earlier version of its lane. For one thread.
 */
public final class Grants {
  /**
   * A volume that has grants, or is about to get them.
   *
   * @param epochs those of the volume and of its snapshots. Later ones see no other foreign blocks
   * @param lanes the foreign lanes
   */
  public record Grantee(long volume, Set<Epoch> epochs, Set<Integer> lanes) {}

  private final StoreFiles files;
  private final StoreRoot root;
  private final IndexReader reader;
  private List<Grantee> grantees = List.of();

  /** By volume, its blocks in the segments that a sweep is filling. */
  private final Map<Long, Map<LanePosition, BitSet>> filling = new TreeMap<>();

  private boolean unpublished;

  Grants(StoreFiles files, StoreRoot root, IndexReader reader) {
    this.files = files;
    this.root = root;
    this.reader = reader;
  }

  /** Names the volumes whose grants are to follow the blocks that a sweep moves. */
  public void setGrantees(List<Grantee> all) {
    grantees = List.copyOf(all);
  }

  /**
   * Stores all grants of a volume. Call it between sweeps, when the store has no uncommitted moves.
   */
  public void grantAll(Grantee grantee) throws AshlarException {
    Map<LanePosition, BitSet> segments = new LinkedHashMap<>();
    List<Lineage.Ancestry> ancestries = ancestries(grantee);
    for (long block = 0; block < IndexReader.END; ) {
      IndexReader.Slot slot = reader.locate(root.tree, block);
      // The blocks of a lost leaf are unreadable anyway.
      for (IndexPage.Leaf leaf :
          Calls.orElse(
              () -> reader.leaves(List.of(slot)), List.<IndexPage.Leaf>of(), ErrorCode.DATA_LOST)) {
        add(leaf, ancestries, version -> grantee.lanes.contains(version.start().lane()), segments);
      }
      block = slot.end();
    }
    files.putGrants(grantee.volume, segments);
  }

  private List<Lineage.Ancestry> ancestries(Grantee grantee) {
    return grantee.epochs.stream().filter(root::keeps).map(root.lineage::ancestry).toList();
  }

  private static void add(
      IndexPage.Leaf leaf,
      List<Lineage.Ancestry> ancestries,
      Predicate<Version> wanted,
      Map<LanePosition, BitSet> segments) {
    for (Lineage.Ancestry ancestry : ancestries) {
      for (Version version : leaf.visible(0, IndexReader.END, ancestry)) {
        if (wanted.test(version)) {
          long start = Segments.startOf(version.position());
          int first = (int) (version.position() - start);
          segments
              .computeIfAbsent(new LanePosition(start), _ -> new BitSet())
              .set(first, first + version.count());
        }
      }
    }
  }

  /** Notes the copies that a step of a sweep has made, and the new content of their leaves. */
  void noteCopies(Collection<List<Version>> copies, Collection<List<Version>> leaves) {
    if (grantees.isEmpty() || copies.isEmpty()) {
      return;
    }
    Set<Long> targets =
        copies.stream()
            .flatMap(List::stream)
            .map(copy -> Segments.startOf(copy.position()))
            .collect(Collectors.toSet());
    List<IndexPage.Leaf> pages = leaves.stream().map(IndexPage.Leaf::of).toList();
    for (Grantee grantee : grantees) {
      List<Lineage.Ancestry> ancestries = ancestries(grantee);
      for (IndexPage.Leaf page : pages) {
        add(
            page,
            ancestries,
            version ->
                grantee.lanes.contains(version.start().lane())
                    && targets.contains(Segments.startOf(version.position())),
            filling.computeIfAbsent(grantee.volume, _ -> new LinkedHashMap<>()));
      }
    }
    unpublished = true;
  }

  /**
   * Stores the grants of the copies. Their data must be durable, so that their positions are never
   * reused.
   */
  void publish() throws AshlarException {
    if (unpublished) {
      for (Map.Entry<Long, Map<LanePosition, BitSet>> volume : filling.entrySet()) {
        files.putGrants(volume.getKey(), volume.getValue());
      }
      unpublished = false;
    }
  }

  /** Forgets the segments that a sweep no longer fills. Their grants must have been published. */
  void retain(Set<Long> open) {
    filling
        .values()
        .forEach(segments -> segments.keySet().removeIf(start -> !open.contains(start.packed())));
  }
}
