package dev.ashlar.volume.internal.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.internal.base.LogBase;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.log.NumberList;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.LongStream;

/**
 * The last record of an index, from which everything else is found. Readers do not change it. A
 * block at the end of the file says how long it is.
 */
public final class StoreRoot {
  private static final int FORMAT = 1;

  /**
   * An epoch whose content is complete, and stays so.
   *
   * @param mappedBlocks the blocks that hold data
   * @param writtenBlocks the blocks that it and its ancestors have changed, added up
   * @param exclusiveBlocks the data that no other kept epoch had at the last sweep; -1 before one
   */
  public record State(long mappedBlocks, long writtenBlocks, long exclusiveBlocks) {
    static final State EMPTY = new State(0, 0, 0);
  }

  /**
   * A log that has been absorbed, and is kept to find out what later versions of it have changed.
   *
   * @param token names its file
   * @param blocks its length
   * @param bases the epoch and floor of its own base, and of those it could have had
   */
  public record AbsorbedLog(long token, long epoch, long blocks, List<LogBase> bases) {
    /** The way in which this log is comparable with one that has another base, if any. */
    public Optional<LogBase> baseLike(LogBase other) {
      return bases.stream().filter(base -> base.epoch() == other.epoch()).findFirst();
    }
  }

  final Lineage lineage = new Lineage();
  final NavigableMap<Long, State> kept = new TreeMap<>();
  final List<AbsorbedLog> logs = new ArrayList<>();

  /** The lanes that have live blocks. */
  final Set<Integer> lanes = new TreeSet<>();

  IndexReader.Tree tree = IndexReader.Tree.EMPTY;
  PageRef segments = PageRef.NONE;

  /** The index has nothing of value before this position. */
  long indexStart;

  long indexLiveBlocks;

  /** The blocks of all lanes, including garbage. */
  long storedBlocks;

  /** At most so many blocks have lost their last viewer since the last sweep began. */
  long suspectBlocks;

  /** The blocks that were absorbed since the last defragmentation began. */
  long unsortedBlocks;

  /** Whether epochs were added or released since the last sweep began. */
  boolean changed;

  /** Reads the root of an index. An empty file is an empty store. */
  public static StoreRoot read(LogSource index) throws AshlarException {
    StoreRoot root = new StoreRoot();
    if (index.size() > 0) {
      NumberList trailer = read(index, new PageRef(index.size() / BLOCK_BYTES - 1, 1, 0));
      long format = trailer.next();
      if (format != FORMAT) {
        throw new AshlarException(
            ErrorCode.UNSUPPORTED_VERSION,
            "The volume's store has format %d, but this program reads format %d; use a newer Ashlar"
                .formatted(format, FORMAT));
      }
      root.restore(read(index, PageRef.decode(trailer)));
    }
    return root;
  }

  static NumberList read(LogSource index, PageRef record) throws AshlarException {
    byte[] bytes = new byte[record.blocks() * BLOCK_BYTES];
    index.read(record.position() * BLOCK_BYTES, ByteBuffer.wrap(bytes));
    return NumberList.decode(bytes, "root of its store", record.position());
  }

  void appendTo(IndexWriter index) throws AshlarException {
    NumberList trailer = new NumberList();
    trailer.add(FORMAT);
    index.append(encode(), 0).encode(trailer);
    var _ = index.append(trailer.encode(), 0);
  }

  public boolean keeps(long epoch) {
    return epoch == Lineage.EMPTY || kept.containsKey(epoch);
  }

  /** Whether a lane has live blocks. One that has none never gets any again. */
  public boolean hasLane(int lane) {
    return lanes.contains(lane);
  }

  /** The figures of a kept epoch. */
  public State state(long epoch) {
    return kept.getOrDefault(epoch, State.EMPTY);
  }

  public Set<Long> epochs() {
    return Set.copyOf(kept.keySet());
  }

  public List<AbsorbedLog> logs() {
    return List.copyOf(logs);
  }

  /** The data of all lanes, including garbage. */
  public long storedBytes() {
    return storedBlocks * BLOCK_BYTES;
  }

  private ByteBuffer encode() {
    NumberList out = new NumberList();
    tree.root().encode(out);
    out.add(tree.height());
    segments.encode(out);
    LongStream.of(
            indexStart,
            indexLiveBlocks,
            storedBlocks,
            suspectBlocks,
            unsortedBlocks,
            changed ? 1 : 0)
        .forEach(out::add);
    out.add(lanes.size());
    lanes.forEach(out::add);
    lineage.encode(out);
    out.add(kept.size());
    kept.forEach((epoch, state) ->
        LongStream.of(epoch, state.mappedBlocks, state.writtenBlocks, state.exclusiveBlocks)
            .forEach(out::add));
    out.add(logs.size());
    for (AbsorbedLog log : logs) {
      LongStream.of(log.token, log.epoch, log.blocks, log.bases.size()).forEach(out::add);
      log.bases.forEach(base -> LongStream.of(base.epoch(), base.floor()).forEach(out::add));
    }
    return out.encode();
  }

  private void restore(NumberList in) {
    tree = new IndexReader.Tree(PageRef.decode(in), in.nextInt());
    segments = PageRef.decode(in);
    indexStart = in.next();
    indexLiveBlocks = in.next();
    storedBlocks = in.next();
    suspectBlocks = in.next();
    unsortedBlocks = in.next();
    changed = in.next() != 0;
    for (int remaining = in.nextInt(); remaining > 0; remaining--) {
      lanes.add(in.nextInt());
    }
    lineage.restore(in);
    for (int remaining = in.nextInt(); remaining > 0; remaining--) {
      kept.put(in.next(), new State(in.next(), in.next(), in.next()));
    }
    for (int remaining = in.nextInt(); remaining > 0; remaining--) {
      logs.add(new AbsorbedLog(in.next(), in.next(), in.next(), restoreBases(in)));
    }
  }

  private static List<LogBase> restoreBases(NumberList in) {
    List<LogBase> bases = new ArrayList<>();
    for (int remaining = in.nextInt(); remaining > 0; remaining--) {
      bases.add(new LogBase(0, in.next(), in.next()));
    }
    return bases;
  }
}
