package dev.ashlar.cli.fsck;

import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.damage.LostPiece;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentReply.FileContent;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.TreeReply.Located;
import dev.ashlar.protocol.message.TreeReply.Snapshot;
import java.io.IOException;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the files that need lost bytes of {@link DamagedChunks}. For each inode that refers to such
 * a chunk, it looks up all versions in all snapshots, and compares the extents of each version with
 * the lost ranges. Only the owning thread may call its methods.
 */
final class DamagedFiles {
  private static final int LIVE = -1;
  private static final int BATCH = 500;
  private static final int PAGE = 1_000;
  private static final int PARALLEL = 8;

  /**
   * An extent with unreadable bytes.
   *
   * @param index the position of its chunk in the file
   */
  private record Hit(LostPiece extent, int index) {}

  /** The hits in one page of a file's extents. */
  private record Hits(List<Hit> hits) {}

  /**
   * A file, live or in one snapshot.
   *
   * @param snapshot an index of {@link #snapshots}, or {@link #LIVE}
   * @param path relative to the snapshot
   */
  private record Place(int snapshot, long inode, long version, String path) {}

  /**
   * A version of a file, and the places that have it. A year of snapshots repeats each path many
   * times, so an empty path stands for the one before.
   *
   * @param hits addresses of {@link Hits}
   */
  private record Version(
      Attr attr,
      int[] snapshots,
      List<String> paths,
      DamagedFile.@Nullable S3Version object,
      long[] hits) {}

  /**
   * @param version the address of a {@link Version}
   */
  private record Entry(long version, long lostBytes) {}

  private final FsckCluster cluster;
  private final DamagedChunks chunks;
  private final ScratchSpace scratch;
  private final Findings findings;
  private final IdSet seen;
  private final List<Located> candidates;
  private final List<Entry> entries;

  /** The snapshots of all directories, newest first. */
  private List<Snapshot> snapshots = List.of();

  DamagedFiles(FsckCluster cluster, DamagedChunks chunks, ScratchSpace scratch, Findings findings) {
    this.cluster = cluster;
    this.chunks = chunks;
    this.scratch = scratch;
    this.findings = findings;
    seen = new IdSet(scratch);
    candidates = new ScratchList<>(scratch, Located.class);
    entries = new ScratchList<>(scratch, Entry.class);
  }

  /** Notes a file if it refers to a damaged chunk. */
  void consider(FileContent file) {
    if (file.chunks().stream().anyMatch(chunk -> chunks.contains(chunk.place().chunk()))
        && seen.add(file.attr().inode())) {
      candidates.add(new Located(file.path(), file.attr()));
    }
  }

  /**
   * Examines the files that were noted, and reports each chunk that a file cannot read.
   *
   * @param away the chunks that were already reported as away for all their files
   * @return false if a file could not be examined, which was reported as a problem
   */
  boolean examine(UnreadableChunks away) throws IOException {
    snapshots = candidates.isEmpty() ? List.of() : cluster.snapshots().reversed();
    Tasks tasks =
        new Tasks(PARALLEL, message -> findings.taskFailed(Problem.Kind.UNVERIFIED, message));
    IdSet done = new IdSet(scratch);
    for (int from = 0; from < candidates.size(); from += BATCH) {
      Map<Long, List<Place>> places = new LinkedHashMap<>();
      for (Located file : candidates.subList(from, Math.min(candidates.size(), from + BATCH))) {
        long inode = SnapshotIds.inode(file.attr().inode());
        if (inode == file.attr().inode()) {
          places.put(
              inode,
              new ArrayList<>(List.of(new Place(LIVE, inode, file.attr().version(), file.path()))));
        } else if (!seen.contains(inode) && done.add(inode)) {
          places.put(inode, new ArrayList<>());
        }
      }
      addSnapshots(places);
      List<List<Long>> results = new ArrayList<>();
      for (List<Place> ofInode : places.values()) {
        List<Long> addresses = new ArrayList<>();
        results.add(addresses);
        if (!ofInode.isEmpty()) {
          Place newest = ofInode.getFirst();
          tasks.start(
              fullPath(newest.snapshot, newest.path), () -> examineVersions(ofInode, addresses));
        }
      }
      tasks.join();
      results.forEach(addresses -> report(addresses, away));
    }
    return tasks.failures() == 0;
  }

  private void addSnapshots(Map<Long, List<Place>> places) throws AshlarException {
    long[] inodes = places.keySet().stream().mapToLong(Long::longValue).toArray();
    for (int i = 0; i < snapshots.size() && inodes.length > 0; i++) {
      long root = snapshots.get(i).root();
      Map<Long, Located> found =
          Calls.orElse(() -> cluster.locate(root, inodes), Map.of(), ErrorCode.NOT_FOUND);
      for (Map.Entry<Long, List<Place>> ofInode : places.entrySet()) {
        Located file = found.get(ofInode.getKey());
        if (file != null) {
          List<Place> newer = ofInode.getValue();
          String last = newer.isEmpty() ? "" : newer.getLast().path;
          String path = last.equals(file.path()) ? last : file.path(); // keeps one copy
          newer.add(new Place(i, file.attr().inode(), file.attr().version(), path));
        }
      }
    }
  }

  private String fullPath(int snapshot, String path) {
    if (snapshot == LIVE) {
      return path;
    }
    Snapshot holder = snapshots.get(snapshot);
    String directory = holder.path().equals("/") ? "" : holder.path();
    return directory + "/" + SnapshotIds.DIRECTORY + "/" + holder.name() + path;
  }

  private List<String> fullPaths(Version version) {
    List<String> paths = new ArrayList<>();
    String path = "";
    for (int i = 0; i < version.snapshots.length; i++) {
      path = version.paths.get(i).isEmpty() ? path : version.paths.get(i);
      paths.add(fullPath(version.snapshots[i], path));
    }
    return paths;
  }

  /** Writes each version that has unreadable bytes to the scratch space. */
  private void examineVersions(List<Place> places, List<Long> addresses) throws AshlarException {
    List<Place> left = new ArrayList<>(places);
    while (!left.isEmpty()) {
      Place first = left.removeFirst();
      List<Long> hits = new ArrayList<>();
      Attr attr = findHits(first.inode, hits);
      if (attr == null) {
        continue;
      }
      List<Place> alike = new ArrayList<>(List.of(first));
      left.stream().filter(other -> other.version == attr.version()).forEach(alike::add);
      left.removeIf(other -> other.version == attr.version());
      if (!hits.isEmpty()) {
        addresses.add(scratch.write(version(attr, alike, hits)));
      }
    }
  }

  private Version version(Attr attr, List<Place> places, List<Long> hits) throws AshlarException {
    List<String> paths = new ArrayList<>();
    String last = "";
    for (Place place : places) {
      paths.add(place.path.equals(last) ? "" : place.path);
      last = place.path;
    }
    Place first = places.getFirst();
    return new Version(
        attr,
        places.stream().mapToInt(Place::snapshot).toArray(),
        paths,
        first.snapshot == LIVE ? cluster.objectAt(first.path) : null,
        hits.stream().mapToLong(Long::longValue).toArray());
  }

  /**
   * Writes the hits of a file to the scratch space.
   *
   * @return the attributes of the newest version that it saw; null if the file was deleted
   */
  private @Nullable Attr findHits(long inode, List<Long> addresses) throws AshlarException {
    Attr attr = null;
    for (long at = 0; at < Long.MAX_VALUE; ) {
      ExtentReply.Extents page = extents(inode, at, Long.MAX_VALUE, PAGE);
      if (page == null) {
        return null;
      }
      List<Hit> hits = new ArrayList<>();
      for (ExtentReply.Extent extent : page.extents()) {
        ExtentReply.Chunk chunk = page.chunks().get(extent.chunk());
        long id = chunk.place().chunk();
        if (chunks.contains(id)) {
          chunks.survey(
              Policy.parse(chunk.policy()), chunk.place(), () -> placeAt(inode, extent, id));
          LostPiece piece = LostPiece.of(extent, id);
          if (!piece.within(chunks.lost(id)).isEmpty()
              || !piece.within(chunks.away(id)).isEmpty()) {
            hits.add(new Hit(piece, chunk.place().index()));
          }
        }
      }
      if (!hits.isEmpty()) {
        addresses.add(scratch.write(new Hits(hits)));
      }
      attr = Objects.requireNonNull(page.attr(), "The latest version has attributes");
      at = page.end();
    }
    return attr;
  }

  private Stream<Hit> hits(Version version) {
    return Arrays.stream(version.hits)
        .boxed()
        .flatMap(address -> scratch.read(Hits.class, address).hits.stream());
  }

  private ExtentReply.@Nullable Extents extents(long inode, long offset, long length, int limit)
      throws AshlarException {
    var request =
        new ExtentRequest.GetExtents(inode, ExtentCommand.LATEST, offset, length, limit, 0);
    return Calls.orNull(
        () -> cluster.extents(request), ErrorCode.NOT_FOUND, ErrorCode.VERSION_GONE);
  }

  private @Nullable ChunkPlace placeAt(long inode, ExtentReply.Extent extent, long chunk)
      throws AshlarException {
    ExtentReply.Extents page = extents(inode, extent.offset(), extent.length(), PAGE);
    return page == null
        ? null
        : page.chunks().stream()
            .map(ExtentReply.Chunk::place)
            .filter(place -> place.chunk() == chunk)
            .findFirst()
            .orElse(null);
  }

  /** Lists the versions of one inode. Each chunk is a problem of the newest one that needs it. */
  private void report(List<Long> addresses, UnreadableChunks away) {
    Set<Long> reportedLost = new HashSet<>();
    Set<Long> reportedAway = new HashSet<>();
    for (long address : addresses) {
      Version version = scratch.read(Version.class, address);
      long lostBytes = 0;
      for (Iterator<Hit> hits = hits(version).iterator(); hits.hasNext(); ) {
        Hit hit = hits.next();
        long chunk = hit.extent.chunk();
        long lost =
            hit.extent.within(chunks.lost(chunk)).stream().mapToLong(LostPiece::length).sum();
        lostBytes += lost;
        if (lost > 0 && reportedLost.add(chunk)) {
          chunks.markNeeded(chunk);
          findings.add(problem(Problem.Kind.LOST, version, hit, chunks.cause(chunk)));
        } else if (lost == 0 && !away.contains(chunk) && reportedAway.add(chunk)) {
          String cause = "the chunk is damaged, and the file needs servers that do not answer";
          findings.add(problem(Problem.Kind.AWAY, version, hit, cause));
        }
      }
      if (lostBytes > 0) {
        entries.add(new Entry(address, lostBytes));
      }
    }
  }

  private Problem problem(Problem.Kind kind, Version version, Hit hit, String detail) {
    String chunk = Long.toHexString(hit.extent.chunk());
    String path = fullPath(version.snapshots[0], version.paths.getFirst());
    return new Problem(kind, path, hit.index, chunk, -1, "", "", detail);
  }

  /** A view that reads from the scratch space. */
  List<DamagedFile> list() {
    return new AbstractList<>() {
      @Override
      public DamagedFile get(int index) {
        return describe(entries.get(index));
      }

      @Override
      public int size() {
        return entries.size();
      }
    };
  }

  private DamagedFile describe(Entry entry) {
    Version version = scratch.read(Version.class, entry.version);
    List<String> paths = fullPaths(version);
    return new DamagedFile(
        paths.getFirst(),
        version.attr.inode(),
        version.attr.size(),
        version.attr.links(),
        paths.subList(1, paths.size()),
        version.object,
        entry.lostBytes,
        hits(version).allMatch(hit -> findings.isAccepted(hit.extent.chunk())),
        () ->
            hits(version)
                .flatMap(hit -> hit.extent.within(chunks.lost(hit.extent.chunk())).stream())
                .iterator());
  }
}
