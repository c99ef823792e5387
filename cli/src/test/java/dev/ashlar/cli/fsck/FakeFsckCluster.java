package dev.ashlar.cli.fsck;

import dev.ashlar.client.internal.damage.ChunkSurvey;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentReply.Chunk;
import dev.ashlar.protocol.message.ExtentReply.ContentPage;
import dev.ashlar.protocol.message.ExtentReply.FileContent;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.ExtentRequest.ScanContent;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply.BlockFate;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * An in-memory cluster for fsck. Files use rs-2-1, with block i on disk 10 + i. Only the methods
 * that fsck calls concurrently are synchronized.
 */
final class FakeFsckCluster implements MinimalFsckCluster {
  static final Policy POLICY = Policy.parse("rs-2-1");
  static final int LENGTH = 300_000;
  private static final BlockToken TOKEN =
      new BlockToken(1, 1, BlockToken.READ, 0, 1, 0, 1, new byte[32]);

  final TreeMap<Long, FileChunks> files = new TreeMap<>();
  final Map<Long, NavigableMap<BlockKey, BlockEntry>> disks = new HashMap<>();
  final Map<BlockKey, BlockFate> fates = new HashMap<>();
  final List<String> verifyErrors = new ArrayList<>();

  /** Disks that are reported as up, but do not respond. */
  final Set<Long> unresponsive = new HashSet<>();

  private boolean listed;
  private Runnable afterListing = () -> {};
  private Runnable beforeRecheck = () -> {};
  private Runnable beforeVerifying = () -> {};

  FakeFsckCluster() {
    for (int i = 0; i < POLICY.width(); i++) {
      disks.put(10L + i, new TreeMap<>());
    }
  }

  /** The masters' actions while fsck waits. */
  Runnable whilePaused = () -> {};

  /** Runs the change once, after the first disk has been listed. */
  void afterListing(Runnable change) {
    afterListing = change;
  }

  /** Runs the change once, before fsck rechecks a suspect chunk. */
  void beforeRecheck(Runnable change) {
    beforeRecheck = change;
  }

  /** Runs the change once, before the first chunk is verified. */
  void beforeVerifying(Runnable change) {
    beforeVerifying = change;
  }

  /** Adds an intact file with one chunk. */
  void file(long inode) {
    file(inode, 1);
  }

  /** Adds an intact file. The id of its chunk {@code i} is {@code inode + 100 * i}. */
  void file(long inode, int chunks) {
    long size = (long) chunks * LENGTH;
    Attr attr = new Attr(inode, FileType.FILE, 0644, 0, 0, 1, size, 1, 0, 0, 0, POLICY.toString());
    List<ChunkPlace> all = IntStream.range(0, chunks).mapToObj(i -> chunk(i, inode)).toList();
    files.put(inode, new FileChunks(attr, "/f" + inode, all));
  }

  /** Adds a version in a snapshot, which has the file's chunks and one of its own. */
  void olderVersion(long inode) {
    List<ChunkPlace> all = new ArrayList<>(Objects.requireNonNull(files.get(inode)).chunks());
    all.add(chunk(all.size(), inode));
    long id = SnapshotIds.of(1, inode);
    long size = (long) all.size() * LENGTH;
    Attr attr = new Attr(id, FileType.FILE, 0644, 0, 0, 1, size, 1, 0, 0, 0, POLICY.toString());
    files.put(id, new FileChunks(attr, "/.snapshots/s/f" + inode, all));
  }

  private ChunkPlace chunk(int index, long inode) {
    long id = inode + 100L * index;
    List<BlockPlace> places = new ArrayList<>();
    int[] roots = new int[POLICY.width()];
    for (int i = 0; i < POLICY.width(); i++) {
      places.add(new BlockPlace("server-" + i + ":1", 10L + i, false));
      roots[i] = (int) id * 100 + i;
      block(id, i, roots[i], true);
    }
    return new ChunkPlace(index, id, 1, 0, LENGTH, LENGTH, 1, 1, places, roots, TOKEN);
  }

  BlockKey block(long chunk, int index, int root, boolean sealed) {
    return block(new BlockKey(chunk, 1, index), root, sealed);
  }

  BlockKey block(BlockKey key, int root, boolean sealed) {
    int index = key.index();
    disk(index)
        .put(
            key,
            new BlockEntry(
                key, 1, BlockLayout.blockLength(POLICY, LENGTH, index), root, 1, sealed));
    return key;
  }

  NavigableMap<BlockKey, BlockEntry> disk(int index) {
    return disks.computeIfAbsent(10L + index, _ -> new TreeMap<>());
  }

  private NavigableMap<BlockKey, BlockEntry> listing(long disk) {
    return Objects.requireNonNull(disks.get(disk));
  }

  @Override
  public ClusterStatus status() {
    List<ClusterStatus.Server> servers = new ArrayList<>();
    List<ClusterStatus.Disk> list = new ArrayList<>();
    for (long id : disks.keySet()) {
      servers.add(
          new ClusterStatus.Server(
              "server-" + (id - 10), "server-" + (id - 10) + ":1", "", "up", 0, 1));
      list.add(new ClusterStatus.Disk(id, "server-" + (id - 10), "", "up", 0, 0, 0, 0, ""));
    }
    return new ClusterStatus(
        1,
        "rs-2-1",
        "m",
        "m",
        1,
        List.of(),
        servers,
        list,
        List.of(),
        new ClusterStatus.Redundancy(0, 0, 0, 0, 0, 0, List.of(), 0),
        new ClusterStatus.Rebuild(false, 0, 0, 0, 0, 0, 0, -1, 0),
        0,
        0,
        0);
  }

  record FileChunks(Attr attr, String path, List<ChunkPlace> chunks) {}

  /** Returns pages of one file and at most two chunks. A chunk's policy need not be its file's. */
  @Override
  public synchronized ContentPage scanContent(ScanContent request) {
    Long inode = files.ceilingKey(request.inode());
    if (inode == null) {
      return new ContentPage(List.of(), null);
    }
    FileChunks file = files.get(inode);
    long first = inode == request.inode() ? request.offset() : 0;
    List<Chunk> chunks =
        file.chunks().stream()
            .skip(first)
            .limit(2)
            .map(c -> new Chunk(POLICY.toString(), c, false))
            .toList();
    return new ContentPage(
        List.of(new FileContent(file.attr(), file.path(), first > 0, chunks)),
        first + 2 < file.chunks().size()
            ? new ScanContent(inode, first + 2, request.limit())
            : new ScanContent(inode + 1, 0, request.limit()));
  }

  @Override
  public synchronized ChunkPlace inspect(long group, long chunk) throws AshlarException {
    Runnable change = beforeRecheck;
    beforeRecheck = () -> {};
    change.run();
    return MinimalFsckCluster.super.inspect(group, chunk);
  }

  /** Adds a file that refers {@code times} times to the first chunk of {@code source}. */
  void share(long inode, long source, int times) {
    Attr attr = new Attr(inode, FileType.FILE, 0644, 0, 0, 1, LENGTH, 1, 0, 0, 0, "mirror-3");
    files.put(
        inode,
        new FileChunks(
            attr, "/f" + inode, Collections.nCopies(times, files.get(source).chunks().getFirst())));
  }

  @Override
  public synchronized ChunkReply.Blocks listBlocks(
      String server, long disk, BlockKey after, int limit) throws AshlarException {
    requireReachable(disk);
    List<BlockEntry> page =
        listing(disk).tailMap(after, false).values().stream().limit(Math.min(limit, 2)).toList();
    boolean more = !page.isEmpty() && listing(disk).lastKey().compareTo(page.getLast().block()) > 0;
    if (!more && !listed && disks.size() == 3) {
      listed = true;
      afterListing.run();
    }
    return new ChunkReply.Blocks(page, more);
  }

  @Override
  public synchronized ChunkReply.BlockInfo statBlock(String server, long disk, BlockKey block)
      throws AshlarException {
    requireReachable(disk);
    BlockEntry e = listing(disk).get(block);
    if (e == null) {
      throw new AshlarException(ErrorCode.VERSION_GONE, "Not here");
    }
    return new ChunkReply.BlockInfo(e.length(), e.root(), new int[0], e.sealed(), e.epoch());
  }

  private void requireReachable(long disk) throws AshlarException {
    if (unresponsive.contains(disk) || !disks.containsKey(disk)) {
      throw new AshlarException(ErrorCode.UNAVAILABLE, "Out of reach");
    }
  }

  @Override
  public List<BlockFate> fates(long disk, List<BlockEntry> blocks) {
    return blocks.stream().map(b -> fates.getOrDefault(b.block(), BlockFate.GARBAGE)).toList();
  }

  /** Each chunk of a file is one extent. */
  @Override
  public synchronized ExtentReply.Extents extents(ExtentRequest.GetExtents request)
      throws AshlarException {
    FileChunks file = files.get(request.inode());
    if (file == null) {
      throw new AshlarException(ErrorCode.NOT_FOUND, "No such file");
    }
    return extentsOf(file);
  }

  static ExtentReply.Extents extentsOf(FileChunks file) {
    return new ExtentReply.Extents(
        file.attr(),
        file.attr().version(),
        IntStream.range(0, file.chunks().size())
            .mapToObj(i -> new ExtentReply.Extent((long) i * LENGTH, LENGTH, i, 0))
            .toList(),
        file.chunks().stream().map(place -> new Chunk(POLICY.toString(), place, false)).toList(),
        Long.MAX_VALUE,
        FeatureLevel.LATEST);
  }

  /** The blocks have no bytes, so each is either absent or taken for intact. */
  @Override
  public synchronized ChunkSurvey survey(Policy policy, ChunkPlace chunk, long suspects)
      throws AshlarException {
    long absent = 0;
    for (int i = 0; i < policy.width(); i++) {
      long disk = chunk.blocks().get(i).disk();
      boolean present =
          disks.containsKey(disk)
              && listing(disk).containsKey(new BlockKey(chunk.chunk(), chunk.version(), i));
      absent |= present ? 0 : 1L << i;
    }
    return ChunkSurvey.read(
        (_, _) -> {
          throw new AshlarException(ErrorCode.VERSION_GONE, "Not here");
        },
        policy,
        chunk,
        suspects & absent);
  }

  @Override
  public void pause(Duration time) {
    whilePaused.run();
  }

  @Override
  public synchronized List<String> verify(String policy, ChunkPlace chunk) throws AshlarException {
    Runnable change = beforeVerifying;
    beforeVerifying = () -> {};
    change.run();
    for (int i = 0; i < POLICY.width(); i++) {
      BlockPlace place = chunk.blocks().get(i);
      statBlock(place.server(), place.disk(), new BlockKey(chunk.chunk(), chunk.version(), i));
    }
    return verifyErrors;
  }
}
