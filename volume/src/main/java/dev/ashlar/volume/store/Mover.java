package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.log.LogSource;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Compacts a volume's store by copying live {@link Version}s of blocks to new segments, in address
 * order. The store's data files are called <i>lanes</i>, and each block stays in its lane. The data
 * that volumes read and the data that only snapshots keep go to separate segments. For one thread.
 */
final class Mover {
  /** About one request for each disk. Concurrent requests would make it seek between them. */
  private static final int RANGES_PER_READ = 96;

  private record Stream(int lane, boolean current) {}

  private final Store store;
  private final int segmentFill;
  private final Set<Long> unreadable;
  private final Map<Stream, Segments.Segment> open = new HashMap<>();

  /**
   * @param segmentFill a new segment ends after so many blocks
   * @param unreadable receives the segments that have lost data
   */
  Mover(Store store, int segmentFill, Set<Long> unreadable) {
    this.store = store;
    this.segmentFill = segmentFill;
    this.unreadable = unreadable;
  }

  /** Returns the copies of each piece that could be read. The pieces are in address order. */
  Map<Viewers.Piece, List<Version>> move(List<Viewers.Piece> pieces) throws AshlarException {
    Map<Stream, List<Viewers.Piece>> streams = new LinkedHashMap<>();
    for (Viewers.Piece piece : pieces) {
      Stream stream = new Stream(piece.version().start().lane(), piece.current());
      streams.computeIfAbsent(stream, _ -> new ArrayList<>()).add(piece);
    }
    Map<Version, ByteBuffer> data = read(pieces.stream().map(Viewers.Piece::version).toList());
    Map<Viewers.Piece, List<Version>> copies = new HashMap<>();
    for (Map.Entry<Stream, List<Viewers.Piece>> stream : streams.entrySet()) {
      for (Viewers.Piece piece : stream.getValue()) {
        ByteBuffer bytes = data.get(piece.version());
        if (bytes != null) {
          copies.put(piece, write(stream.getKey(), piece.version(), bytes));
        }
      }
      store.files.lane(stream.getKey().lane).endChunk();
    }
    return copies;
  }

  /** Reads in the order of the lanes, which is one sweep over the disks. */
  private Map<Version, ByteBuffer> read(List<Version> versions) throws AshlarException {
    List<Version> sorted =
        versions.stream().sorted(Comparator.comparingLong(Version::position)).toList();
    Map<Version, ByteBuffer> data = new HashMap<>();
    for (int from = 0, to; from < sorted.size(); from = to) {
      int lane = sorted.get(from).start().lane();
      to = from + 1;
      while (to < Math.min(sorted.size(), from + RANGES_PER_READ)
          && sorted.get(to).start().lane() == lane) {
        to++;
      }
      if (!tryRead(sorted.subList(from, to), data)) {
        for (Version version : sorted.subList(from, to)) {
          long segment = Segments.startOf(version.position());
          if (!unreadable.contains(segment) && !tryRead(List.of(version), data)) {
            unreadable.add(segment);
          }
        }
      }
    }
    return data;
  }

  private boolean tryRead(List<Version> versions, Map<Version, ByteBuffer> data)
      throws AshlarException {
    ByteBuffer[] buffers =
        versions.stream()
            .map(version -> ByteBuffer.allocate(version.count() * BLOCK_BYTES))
            .toArray(ByteBuffer[]::new);
    long[] offsets = versions.stream().mapToLong(each -> each.start().offset()).toArray();
    LogSource lane = store.files.lane(versions.getFirst().start().lane());
    if (!Calls.attempt(() -> lane.read(offsets, buffers), ErrorCode.DATA_LOST)) {
      return false;
    }
    for (int i = 0; i < buffers.length; i++) {
      data.put(versions.get(i), buffers[i].clear());
    }
    return true;
  }

  private List<Version> write(Stream stream, Version version, ByteBuffer bytes)
      throws AshlarException {
    List<Version> copies = new ArrayList<>();
    for (int done = 0; done < version.count(); ) {
      Segments.Segment segment = open.get(stream);
      // A segment without live blocks may have been punched.
      if (segment == null || segment.written >= segmentFill || segment.live == 0) {
        store.files.lane(stream.lane).endChunk();
        segment = store.segments.add(stream.lane);
        open.put(stream, segment);
      }
      int count = Math.min(version.count() - done, segmentFill - segment.written);
      Version copy =
          new Version(
              version.block() + done,
              count,
              version.epoch(),
              new LanePosition(segment.start + segment.written));
      store
          .files
          .lane(stream.lane)
          .write(copy.start().offset(), bytes.slice(done * BLOCK_BYTES, count * BLOCK_BYTES));
      store.segments.addWritten(segment, count);
      store.segments.count(copy, 1);
      copies.add(copy);
      done += count;
    }
    store.segments.count(version, -1);
    return copies;
  }

  /** The starts of the segments that further copies may go to. */
  Set<Long> openSegments() {
    return open.values().stream().map(segment -> segment.start).collect(Collectors.toSet());
  }
}
