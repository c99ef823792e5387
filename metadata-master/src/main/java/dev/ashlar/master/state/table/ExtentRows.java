package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * The stored records for extent maps and their chunks. An <i>extent</i> maps a range of a file to a
 * range of an immutable chunk, and a file's <i>map</i> is the set of its extents. "Level 1" is the
 * first feature level, whose chunks had a fixed size and belonged to one file each. Fields may only
 * be appended.
 */
public final class ExtentRows {
  private ExtentRows() {}

  /**
   * A committed chunk. The first two fields are level 1's {@link Rows.ChunkOwner}, under the same
   * key, so one lookup finds a chunk before, during and after migration.
   *
   * @param row null until migrated: the row is then in CHUNKS at (inode, index)
   * @param inode once migrated, the file that its deletion is recorded for
   * @param references current and retired extents; at 0 the chunk is deleted, unless {@link
   *     BackupPins} keep it
   * @param referencedBytes their total length, which counts shared bytes repeatedly
   * @param pack the pack number if the chunk holds small files, else 0
   * @param cloned whether any of its bytes were ever cloned
   */
  public record ChunkEntry(
      long inode,
      int index,
      @Nullable ChunkRow row,
      long references,
      long referencedBytes,
      long pack,
      boolean cloned) {
    private static final long FULL_PACK_BYTES = 4 << 20;
    private static final long MANY_FILES = 500;

    public static ChunkEntry unreferenced(long inode, ChunkRow row) {
      return new ChunkEntry(inode, 0, row, 0, 0, 0, false);
    }

    public ChunkEntry withRow(ChunkRow changed) {
      return new ChunkEntry(inode, index, changed, references, referencedBytes, pack, cloned);
    }

    public ChunkEntry asPack(long number) {
      return new ChunkEntry(inode, index, row, references, referencedBytes, number, cloned);
    }

    public ChunkEntry asCloned() {
      return new ChunkEntry(inode, index, row, references, referencedBytes, pack, true);
    }

    /** Adds ({@code sign} 1) or removes (-1) a reference of a file. */
    public ChunkEntry count(long file, long length, int sign) {
      return new ChunkEntry(
          file, index, row, references + sign, referencedBytes + sign * length, pack, cloned);
    }

    public long storedBytes() {
      return Objects.requireNonNull(row).storedLength();
    }

    /** Whether the chunk is worth compacting if {@code liveBytes} distinct bytes are referenced. */
    public boolean isCandidate(long liveBytes, Policy policy) {
      boolean smallPack =
          pack != 0
              && references < MANY_FILES
              && 4 * storedBytes() < Math.min(FULL_PACK_BYTES, policy.chunkBytes());
      return smallPack || 4 * liveBytes < 3 * storedBytes();
    }

    /** Like {@link #isCandidate}, from the counters alone, which ignore overlaps of clones. */
    boolean mayBeCandidate(Policy policy) {
      return isCandidate(referencedBytes, policy)
          || cloned && referencedBytes != references * storedBytes();
    }
  }

  /**
   * A file range that lies in a chunk.
   *
   * @param born the first file version that has it
   * @param died the first version that no longer has it, 0 while it is current
   */
  public record ExtentRow(
      long offset, long length, long group, long chunk, long chunkOffset, long born, long died) {
    /** The first bytes of a chunk, at a file offset. */
    public static ExtentRow of(long offset, long length, ChunkRow row) {
      return of(offset, length, row, 0);
    }

    public static ExtentRow of(long offset, long length, ChunkRow row, long chunkOffset) {
      return new ExtentRow(offset, length, row.group(), row.chunk(), chunkOffset, 0, 0);
    }

    public long end() {
      return offset + length;
    }

    public boolean isCurrent() {
      return died == 0;
    }

    public boolean belongsTo(long version) {
      return born <= version && (isCurrent() || version < died);
    }

    /** The part inside a file range that overlaps this extent. */
    public ExtentRow clip(long from, long to) {
      long start = Math.max(from, offset);
      return new ExtentRow(
          start,
          Math.min(to, end()) - start,
          group,
          chunk,
          chunkOffset + start - offset,
          born,
          died);
    }

    public ExtentRow withRange(long start, long bytes) {
      return new ExtentRow(start, bytes, group, chunk, chunkOffset, born, died);
    }

    public ExtentRow withLife(long from, long until) {
      return new ExtentRow(offset, length, group, chunk, chunkOffset, from, until);
    }

    /** Whether {@code next} follows directly, both in the file and in the chunk. */
    public boolean continuesIn(ExtentRow next) {
      return end() == next.offset
          && chunk == next.chunk
          && chunkOffset + length == next.chunkOffset;
    }
  }

  /**
   * The versions of a file whose extents are all present: from {@code floor} on, and pinned ones.
   */
  public record ReadableVersions(long floor, long[] pinned) {
    public static final ReadableVersions NONE = from(Long.MAX_VALUE);

    public static ReadableVersions from(long floor) {
      return new ReadableVersions(floor, new long[0]);
    }

    public boolean contains(long version) {
      return version >= floor || Arrays.stream(pinned).anyMatch(v -> v == version);
    }

    /** Whether one of the versions has this retired extent. */
    public boolean needs(ExtentRow retired) {
      return Math.max(retired.born, floor) < retired.died
          || Arrays.stream(pinned).anyMatch(retired::belongsTo);
    }

    public ReadableVersions intersect(ReadableVersions other) {
      long higher = Math.max(floor, other.floor);
      return new ReadableVersions(
          higher,
          LongStream.concat(Arrays.stream(pinned), Arrays.stream(other.pinned))
              .filter(v -> v < higher && contains(v) && other.contains(v))
              .sorted()
              .distinct()
              .toArray());
    }
  }

  /** The bytes of a file that are encoded under one policy. */
  public record PolicyBytes(String policy, long bytes) {}

  /** Sums over the current extents of a file; a seam is where one ends and the next starts. */
  public record MapTotals(long extents, long seams, List<PolicyBytes> policies) {
    public static final MapTotals EMPTY = new MapTotals(0, 0, List.of());
    private static final long TOLERATED_SEAMS = 16;
    private static final long GOOD_EXTENT_BYTES = 4 << 20;

    /** Adds ({@code sign} 1) or removes (-1) an extent that touches {@code neighbours} others. */
    public MapTotals count(String policy, long length, int neighbours, int sign) {
      List<PolicyBytes> changed = new ArrayList<>(policies);
      changed.removeIf(p -> p.policy.equals(policy));
      long bytes = bytes() - foreignBytes(policy) + sign * length;
      if (bytes != 0) {
        changed.add(new PolicyBytes(policy, bytes));
      }
      return new MapTotals(extents + sign, seams + (long) sign * neighbours, changed);
    }

    public long bytes() {
      return foreignBytes("");
    }

    /** Bytes under any other policy than this one. */
    public long foreignBytes(String policy) {
      long sum = 0;
      for (PolicyBytes p : policies) {
        sum += p.policy.equals(policy) ? 0 : p.bytes;
      }
      return sum;
    }

    boolean isCandidate(String policy) {
      long goodExtent = Math.min(GOOD_EXTENT_BYTES, Policies.of(policy).chunkBytes() / 2);
      return foreignBytes(policy) > 0 || seams > TOLERATED_SEAMS + bytes() / goodExtent;
    }
  }

  /**
   * The header of a file's extent map. It outlives the inode until the extents are purged.
   *
   * @param version the last version that changed the content; of a deleted file, its last version
   * @param packed whether the first extent is a slice of a pack
   */
  public record FileMap(
      long version, ReadableVersions readable, MapTotals totals, boolean packed, boolean deleted) {
    public static FileMap empty(long version) {
      return new FileMap(version, ReadableVersions.from(version), MapTotals.EMPTY, false, false);
    }

    public FileMap withVersion(long changed) {
      return new FileMap(changed, readable, totals, packed, deleted);
    }

    public FileMap withReadable(ReadableVersions changed) {
      return new FileMap(version, changed, totals, packed, deleted);
    }

    public FileMap withTotals(MapTotals changed) {
      return new FileMap(version, readable, changed, packed, deleted);
    }

    public FileMap withPacked(boolean changed) {
      return new FileMap(version, readable, totals, changed, deleted);
    }

    public FileMap deletedAt(long last) {
      return new FileMap(last, readable, totals, packed, true);
    }
  }

  /** One part of a large commit. */
  public record PendingEdits(List<CommittedChunk> chunks, List<Edit> edits) {}

  /** The policy that a file had when its lease was granted. */
  public record WriterPolicy(String policy) {}

  /** The value of REWRITTEN_FILES, which grows with each change of the extent map. */
  public record Stamp(long value) {
    /** Returns 0 if the file is not queued. */
    public static long of(Tables t, long inode) {
      Stamp stamp = t.get(Stamp.class, Keys.Table.REWRITTEN_FILES.key(inode));
      return stamp == null ? 0 : stamp.value;
    }
  }
}
