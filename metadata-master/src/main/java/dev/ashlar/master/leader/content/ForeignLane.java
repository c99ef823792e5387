package dev.ashlar.master.leader.content;

import dev.ashlar.master.state.access.VolumeRights;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentReply.Range;
import dev.ashlar.protocol.message.StoreCommand.Grant;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeRow;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The blocks that a restricted caller may read in a lane with the writes of another volume. */
final class ForeignLane {
  /** A page of extents ends after so many ranges, which its tokens carry. */
  private static final int MAX_RANGES = 8_192;

  private final Tables t;
  private final long lane;
  private final List<VolumeRow> volumes;
  private final Map<Long, BitSet> segments = new HashMap<>();

  /** Refuses unless one of the caller's volumes has its grants. */
  ForeignLane(Tables t, VolumeRights rights, StoreFileRow file) {
    this.t = t;
    lane = file.inode();
    volumes =
        rights
            .membersOf(file.store())
            .filter(volume -> rights.hasGrants(volume, file.store()))
            .toList();
    if (volumes.isEmpty()) {
      throw VolumeRights.notGranted();
    }
  }

  /** A page, and the ranges that may be read in each of its chunks. */
  record Granted(ExtentReply.Extents page, List<List<Range>> ranges) {}

  Granted narrow(ExtentReply.Extents page) {
    List<List<Range>> ranges = new ArrayList<>();
    page.chunks().forEach(_ -> ranges.add(new ArrayList<>()));
    List<ExtentReply.Extent> extents = new ArrayList<>();
    long end = page.end();
    int count = 0;
    for (ExtentReply.Extent extent : page.extents()) {
      if (count >= MAX_RANGES) {
        end = extent.offset();
        break;
      }
      extents.add(extent);
      List<Range> granted = within(extent);
      ranges.get(extent.chunk()).addAll(granted);
      count += granted.size();
    }
    return new Granted(
        new ExtentReply.Extents(
            page.attr(), page.version(), extents, page.chunks(), end, page.level()),
        ranges);
  }

  /** The granted parts of an extent, as offsets in its chunk. */
  private List<Range> within(ExtentReply.Extent extent) {
    List<Range> ranges = new ArrayList<>();
    for (long segment = extent.offset() / Grant.SEGMENT_BYTES;
        segment * Grant.SEGMENT_BYTES < extent.end();
        segment++) {
      long start = segment * Grant.SEGMENT_BYTES;
      BitSet blocks = segments.computeIfAbsent(segment, this::blocks);
      int first =
          blocks.nextSetBit((int) (Math.max(0, extent.offset() - start) / Grant.BLOCK_BYTES));
      while (first >= 0 && start + (long) first * Grant.BLOCK_BYTES < extent.end()) {
        int after = blocks.nextClearBit(first);
        long from = Math.max(extent.offset(), start + (long) first * Grant.BLOCK_BYTES);
        long to = Math.min(extent.end(), start + (long) after * Grant.BLOCK_BYTES);
        ranges.add(new Range(extent.chunkOffset() + from - extent.offset(), to - from));
        first = blocks.nextSetBit(after);
      }
    }
    return ranges;
  }

  private BitSet blocks(long segment) {
    BitSet blocks = new BitSet();
    for (VolumeRow volume : volumes) {
      byte[] grant = t.bytes(Table.LANE_GRANTS.key(volume.id(), lane, segment));
      if (grant != null) {
        blocks.or(BitSet.valueOf(grant));
      }
    }
    return blocks;
  }
}
