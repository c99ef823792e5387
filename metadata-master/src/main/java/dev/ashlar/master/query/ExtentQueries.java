package dev.ashlar.master.query;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.state.cluster.Tokens;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.snapshot.Retention;
import dev.ashlar.master.state.table.ChunkUsers;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.QueryLimits;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Rows.LeaseRow;
import dev.ashlar.master.state.table.Rows.SessionRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply.Chunk;
import dev.ashlar.protocol.message.ExtentReply.ChunkCandidate;
import dev.ashlar.protocol.message.ExtentReply.ChunkCandidates;
import dev.ashlar.protocol.message.ExtentReply.ChunkState;
import dev.ashlar.protocol.message.ExtentReply.ContentPage;
import dev.ashlar.protocol.message.ExtentReply.Extent;
import dev.ashlar.protocol.message.ExtentReply.Extents;
import dev.ashlar.protocol.message.ExtentReply.FileCandidates;
import dev.ashlar.protocol.message.ExtentReply.FileContent;
import dev.ashlar.protocol.message.ExtentReply.FileUsage;
import dev.ashlar.protocol.message.ExtentReply.LiveRanges;
import dev.ashlar.protocol.message.ExtentReply.Range;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.ExtentRequest.GetExtents;
import dev.ashlar.protocol.message.ExtentRequest.GetLiveRanges;
import dev.ashlar.protocol.message.ExtentRequest.InspectChunk;
import dev.ashlar.protocol.message.ExtentRequest.ListChunkCandidates;
import dev.ashlar.protocol.message.ExtentRequest.ListFileCandidates;
import dev.ashlar.protocol.message.ExtentRequest.ScanContent;
import dev.ashlar.protocol.message.FileType;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * Answers {@link ExtentRequest}s over one read transaction. They ask for <i>extents</i>, which map
 * the ranges of a file to ranges of chunks, and for the locations of those chunks. Errors are
 * {@link Refusal}s.
 */
public final class ExtentQueries {
  /** A page of candidates ends once this many references have been read. */
  private static final int SCANNED_REFERENCES = 200_000;

  /**
   * A scan reads extents in steps, because their blocks may fill the page long before its limit.
   */
  private static final int EXTENTS_PER_READ = 250;

  private final Tables t;
  private final ExtentView extents;
  private final ClusterView view;
  private final Tokens tokens;

  /** The files of a pack share one description, which takes several reads and a signature. */
  private final Map<ChunkAt, Chunk> described = new HashMap<>();

  private final Map<Long, GroupRow> groups = new HashMap<>();

  private record ChunkAt(long chunk, long fileOffset, boolean includeMissing) {}

  public ExtentQueries(Tables t, ClusterView view, Tokens tokens) {
    this.t = t;
    extents = new ExtentView(t);
    // A page names each disk hundreds of times, and the leader's view takes a lock for each answer.
    Map<Long, ClusterView.DiskView> disks = new HashMap<>();
    this.view = disk -> disks.computeIfAbsent(disk, view::disk);
    this.tokens = tokens;
  }

  public Extents extents(GetExtents m) {
    QueryLimits.require(m.limit(), ExtentRequest.MAX_LIMIT);
    if (m.offset() < 0 || m.length() < 0) {
      throw new Refusal(
          ErrorCode.INVALID, "Invalid range: " + m.length() + " bytes at offset " + m.offset());
    }
    long version = extents.readable(m.inode(), m.version());
    long to = m.offset() + Math.min(m.length(), Long.MAX_VALUE - m.offset());
    ExtentView.Page page = extents.page(m.inode(), version, m.offset(), to, m.limit());
    ChunkList chunks = new ChunkList(QueryLimits.SCAN_BLOCKS, true);
    long end = chunks.addAll(page);
    InodeRow file = t.inode(m.inode());
    Attr attr = file != null && file.attr().version() == version ? file.attr() : null;
    return new Extents(attr, version, chunks.listed, chunks.chunks, end, t.level());
  }

  /** Collects extents and their distinct chunks until the reply's block limit is reached. */
  private final class ChunkList {
    final List<Extent> listed = new ArrayList<>();
    final List<Chunk> chunks = new ArrayList<>();
    private final Map<Long, Integer> positions = new HashMap<>();
    private final boolean includeMissing;
    int blocksLeft;

    ChunkList(int blocks, boolean includeMissing) {
      blocksLeft = blocks;
      this.includeMissing = includeMissing;
    }

    /** Returns the file offset up to which the page was added. */
    long addAll(ExtentView.Page page) {
      for (ExtentRow extent : page.extents()) {
        int position = positions.computeIfAbsent(extent.chunk(), _ -> chunks.size());
        if (position == chunks.size()) {
          if (blocksLeft <= 0) {
            return extent.offset();
          }
          chunks.add(describeOnce(extent, includeMissing));
          blocksLeft -= chunks.getLast().place().blocks().size();
        }
        listed.add(new Extent(extent.offset(), extent.length(), position, extent.chunkOffset()));
      }
      return page.end();
    }
  }

  private Chunk describe(ChunkRow row, long fileOffset, boolean includeMissing) {
    GroupRow group = groups.computeIfAbsent(row.group(), _ -> t.groupOf(row));
    int index =
        Math.clamp(fileOffset / Policies.of(group.policy()).chunkBytes(), 0, Integer.MAX_VALUE);
    ChunkPlace place =
        ChunkLocator.forReading(
            index,
            Chunks.withValidLength(row, row.storedLength()),
            LossRow.of(t, row),
            group,
            view,
            tokens,
            includeMissing);
    return new Chunk(group.policy(), place, new ChunkUsers(t).isShared(row.group(), row.chunk()));
  }

  private Chunk describeOnce(ExtentRow extent, boolean includeMissing) {
    return described.computeIfAbsent(
        new ChunkAt(extent.chunk(), extent.offset(), includeMissing),
        _ -> describe(t.chunkOf(extent), extent.offset(), includeMissing));
  }

  public FileUsage usage(long inode) {
    Attr attr = Inodes.file(t, inode).attr();
    LeaseRow lease = t.lease(inode);
    SessionRow session = lease == null ? null : t.session(lease.client());
    return new FileUsage(attr, extents.usage(attr), session == null ? null : session.host());
  }

  public FileCandidates fileCandidates(ListFileCandidates m) {
    List<FileUsage> files =
        keysAfter(Table.FILE_CANDIDATES, m.after(), m.limit()).stream()
            .map(key -> usage(Keys.number(key, 0)))
            .toList();
    return new FileCandidates(files, files.size() < m.limit() ? 0 : files.getLast().attr().inode());
  }

  public ChunkCandidates chunkCandidates(ListChunkCandidates m) {
    List<byte[]> keys = keysAfter(Table.CHUNK_CANDIDATES, m.after(), m.limit());
    List<ChunkCandidate> found = new ArrayList<>();
    long scanned = 0;
    for (byte[] key : keys) {
      long chunk = Keys.number(key, 0);
      long group = Keys.number(key, 1);
      ChunkEntry entry = Objects.requireNonNull(t.chunkEntry(group, chunk));
      String policy = t.policyOf(group);
      // Only cloned extents overlap permanently, so for other chunks the counter avoids a scan.
      long live =
          entry.cloned()
              ? extents.liveRanges(chunk).stream().mapToLong(Range::length).sum()
              : entry.referencedBytes();
      if (entry.isCandidate(live, Policies.of(policy)) && !isLost(group, chunk)) {
        found.add(
            new ChunkCandidate(
                group,
                chunk,
                policy,
                entry.storedBytes(),
                live,
                entry.references(),
                entry.pack() != 0));
      }
      scanned += entry.cloned() ? entry.references() : 0;
      if (scanned >= SCANNED_REFERENCES) {
        return new ChunkCandidates(found, chunk);
      }
    }
    return new ChunkCandidates(found, keys.size() < m.limit() ? 0 : Keys.number(keys.getLast(), 0));
  }

  /** A chunk that cannot be decoded is no candidate until it is repaired. */
  private boolean isLost(long group, long chunk) {
    ChunkRow row = t.chunkById(group, chunk);
    return row != null
        && ChunkLocator.isLost(
            row, LossRow.of(t, row), groups.computeIfAbsent(group, _ -> t.groupOf(row)), view);
  }

  public ChunkCandidates frozenNarrowChunks(ExtentRequest.ListFrozenNarrowChunks m) {
    QueryLimits.require(m.limit(), ExtentRequest.MAX_LIMIT);
    ChunkCandidates page = new FrozenNarrowChunks(t).page(Math.max(0, m.after()), m.limit());
    return new ChunkCandidates(
        page.chunks().stream().filter(c -> !isLost(c.group(), c.chunk())).toList(), page.next());
  }

  private List<byte[]> keysAfter(Table table, long after, int limit) {
    QueryLimits.require(limit, ExtentRequest.MAX_LIMIT);
    return t.keysFrom(table.key(), table.key(Math.max(0, after) + 1), limit);
  }

  public LiveRanges liveRanges(GetLiveRanges m) {
    ChunkRow row = t.chunkById(m.group(), m.chunk());
    List<Range> ranges = extents.liveRanges(m.chunk());
    if (row == null || ranges.isEmpty()) {
      throw unreferenced(m.chunk());
    }
    return new LiveRanges(
        describe(row, 0, true), ranges.stream().limit(ExtentCommand.MAX_EDITS).toList());
  }

  public ChunkState inspect(InspectChunk m) {
    ChunkRow row = t.chunkById(m.group(), m.chunk());
    if (row == null || new Retention(t).users(m.group(), m.chunk(), 1).isEmpty()) {
      throw unreferenced(m.chunk());
    }
    return new ChunkState(describe(row, 0, false));
  }

  public static Refusal unreferenced(long chunk) {
    return new Refusal(ErrorCode.NOT_FOUND, "No file refers to chunk " + Long.toHexString(chunk));
  }

  public ContentPage scan(ScanContent m) {
    QueryLimits.require(m.limit(), ExtentRequest.MAX_LIMIT);
    if (SnapshotIds.isFrozen(m.inode())) {
      return new SnapshotScan(t, extent -> describeOnce(extent, false)).page(m);
    }
    List<FileContent> files = new ArrayList<>();
    int blocksLeft = QueryLimits.SCAN_BLOCKS;
    int extentsLeft = ExtentRequest.MAX_LIMIT;
    Map<Long, String> directories = new HashMap<>();
    for (InodeRow row :
        t.inodesFrom(Math.max(0, m.inode()), m.limit() + 1, Set.of(FileType.FILE))) {
      Attr file = row.attr();
      if (files.size() == m.limit() || blocksLeft <= 0 || extentsLeft <= 0) {
        return new ContentPage(files, new ScanContent(file.inode(), 0, m.limit()));
      }
      long from = file.inode() == m.inode() ? Math.max(0, m.offset()) : 0;
      ChunkList chunks = new ChunkList(blocksLeft, false);
      long end = from;
      do {
        int limit = Math.min(EXTENTS_PER_READ, extentsLeft - chunks.listed.size());
        end = chunks.addAll(extents.page(file.inode(), file.version(), end, file.size(), limit));
      } while (end < file.size() && chunks.blocksLeft > 0 && chunks.listed.size() < extentsLeft);
      files.add(new FileContent(file, path(row, directories), from > 0, chunks.chunks));
      if (end < file.size()) {
        return new ContentPage(files, new ScanContent(file.inode(), end, m.limit()));
      }
      blocksLeft = chunks.blocksLeft;
      extentsLeft -= chunks.listed.size();
    }
    return new ContentPage(files, SnapshotScan.start(t, m.limit()));
  }

  private String path(InodeRow file, Map<Long, String> directories) {
    return file.parent() == 0
        ? Inodes.path(t, file.attr().inode())
        : directories.computeIfAbsent(file.parent(), parent -> Inodes.path(t, parent, ""))
            + file.name();
  }
}
