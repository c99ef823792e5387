package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.LogBase;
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
 * The root record of a volume's <i>store</i>, the files that hold the blocks of a volume, its
 * snapshots and its clones. The data is in files called <i>lanes</i>. The <i>index</i> is an
 * append-only file with a B+ tree that locates each block in the lanes. Each commit appends a root
 * to the index, and then one block that points to it. Readers do not change a root.
 *
 * <p>An <i>epoch</i> is one state of a volume. The store <i>absorbs</i> the log of a volume or a
 * snapshot by adding its changes as a new epoch, and keeps an epoch while a file needs it. A {@link
 * Sweep} is a pass over the index that frees the blocks which no kept epoch contains.
 */
public final class StoreRoot {
  private static final int FORMAT = 1;

  /** A pointer names the newest epoch below it. Records outside the tree have none. */
  static final int NO_EPOCH = 0;

  /** The bases of absorbed logs are recorded without the id of their store. */
  private static final long UNRECORDED_STORE = 0;

  /**
   * An epoch whose content is complete, and stays so.
   *
   * @param mappedBlocks the blocks that hold data
   * @param writtenBlocks the blocks that it and its ancestors have changed, added up
   * @param exclusiveBlocks the data that no other kept epoch had at the last sweep; -1 before one
   */
  public record State(long mappedBlocks, long writtenBlocks, long exclusiveBlocks) {
    /** The figures of the epoch without data. */
    static final State EMPTY = new State(0, 0, 0);
  }

  /**
   * A log that has been absorbed, and is kept to find out what later versions of it have changed.
   *
   * <p>A log records changes to an epoch, its <i>base</i>, which includes everything that was
   * logged before a position, the <i>floor</i>. Two logs can be compared only as changes to the
   * same base, but a writer moves on to newer bases. So this record lists each base that fits the
   * log.
   *
   * @param token the number in the name of its file
   * @param epoch the epoch that has its content
   * @param blocks its length
   * @param bases its own base, and the epochs of earlier versions of the log that it only adds to,
   *     each with its floor
   */
  public record AbsorbedLog(long token, Epoch epoch, long blocks, List<LogBase> bases) {
    /**
     * Returns the entry of {@link #bases} with the epoch of another log's base. Empty if there is
     * none, in which case the two logs cannot be compared.
     */
    public Optional<LogBase> baseLike(LogBase other) {
      return bases.stream().filter(base -> base.epoch().equals(other.epoch())).findFirst();
    }
  }

  /** The ancestry of the epochs. */
  final Lineage lineage = new Lineage();

  /** The figures of each kept epoch, by epoch. */
  final NavigableMap<Epoch, State> kept = new TreeMap<>();

  /** The absorbed logs that are kept for comparisons. */
  final List<AbsorbedLog> logs = new ArrayList<>();

  /** The lanes that have live blocks. */
  final Set<Integer> lanes = new TreeSet<>();

  /** The top of the index's B+ tree. */
  IndexReader.Tree tree = IndexReader.Tree.EMPTY;

  /** Points to the record in the index that holds the {@link Segments} table. */
  PageRef segments = PageRef.NONE;

  /** The index has nothing of value before this position. */
  long indexStart;

  /** The blocks of the index that the pages of the present tree take. */
  long indexLiveBlocks;

  /** The blocks of all lanes, including garbage. */
  long storedBlocks;

  /**
   * An upper bound of the garbage that no sweep has found yet: the blocks that only released epochs
   * contained. Releasing an epoch raises it, and a finished sweep subtracts the value that it began
   * with.
   */
  long suspectBlocks;

  /** The blocks that were absorbed since the last defragmentation began. */
  long unsortedBlocks;

  /** Whether epochs were added or released since the last sweep began. */
  boolean changed;

  /** Reads the root of an index. An empty file is an empty store. */
  public static StoreRoot read(LogSource index) throws AshlarException {
    StoreRoot root = new StoreRoot();
    if (index.size() > 0) {
      long lastBlock = index.size() / BLOCK_BYTES - 1;
      NumberList trailer = read(index, new PageRef(lastBlock, 1, NO_EPOCH));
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

  /** The last block of an index, which points to the encoded root. */
  static ByteBuffer trailer(PageRef root) {
    NumberList trailer = new NumberList();
    trailer.add(FORMAT);
    root.encode(trailer);
    return trailer.encode();
  }

  public boolean keeps(Epoch epoch) {
    return epoch.isEmpty() || kept.containsKey(epoch);
  }

  /** Whether a lane has live blocks. One that has none never gets any again. */
  public boolean hasLane(int lane) {
    return lanes.contains(lane);
  }

  /** The figures of a kept epoch. */
  public State state(Epoch epoch) {
    return kept.getOrDefault(epoch, State.EMPTY);
  }

  public Set<Epoch> epochs() {
    return Set.copyOf(kept.keySet());
  }

  public List<AbsorbedLog> logs() {
    return List.copyOf(logs);
  }

  /** The data of all lanes, including garbage. */
  public long storedBytes() {
    return storedBlocks * BLOCK_BYTES;
  }

  ByteBuffer encode() {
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
        LongStream.of(epoch.id(), state.mappedBlocks, state.writtenBlocks, state.exclusiveBlocks)
            .forEach(out::add));
    out.add(logs.size());
    for (AbsorbedLog log : logs) {
      LongStream.of(log.token, log.epoch.id(), log.blocks, log.bases.size()).forEach(out::add);
      log.bases.forEach(base -> LongStream.of(base.epoch().id(), base.floor()).forEach(out::add));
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
      kept.put(new Epoch(in.next()), new State(in.next(), in.next(), in.next()));
    }
    for (int remaining = in.nextInt(); remaining > 0; remaining--) {
      logs.add(new AbsorbedLog(in.next(), new Epoch(in.next()), in.next(), restoreBases(in)));
    }
  }

  private static List<LogBase> restoreBases(NumberList in) {
    List<LogBase> bases = new ArrayList<>();
    for (int remaining = in.nextInt(); remaining > 0; remaining--) {
      bases.add(new LogBase(UNRECORDED_STORE, new Epoch(in.next()), in.next()));
    }
    return bases;
  }
}
