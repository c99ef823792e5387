package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Replies to {@link ExtentCommand} and {@link ExtentRequest}. */
public sealed interface ExtentReply extends MasterReply.Content {
  /**
   * A file range and where its bytes are.
   *
   * @param chunk position in {@link Extents#chunks}
   */
  record Extent(long offset, long length, int chunk, long chunkOffset) {
    public long end() {
      return offset + length;
    }
  }

  /**
   * A readable chunk.
   *
   * @param place its valid length equals its stored length; its index is not a file position
   * @param shared whether more than one file refers to the chunk
   */
  record Chunk(String policy, ChunkPlace place, boolean shared) {}

  /**
   * Extents in offset order. Gaps between the requested offset and {@code end} are holes.
   *
   * @param attr null unless {@code version} is the current one of an existing file
   * @param end the end of the requested range, or where the next page starts
   * @param level the cluster's feature level
   */
  @Tag(1050)
  record Extents(
      @Nullable Attr attr,
      long version,
      List<Extent> extents,
      List<Chunk> chunks,
      long end,
      int level)
      implements ExtentReply {}

  /**
   * Totals of a file's extent map.
   *
   * @param allocatedBytes bytes that are not holes, without parity
   * @param seams places where one extent ends and the next starts; compaction can remove them
   * @param foreignBytes bytes encoded under another policy than the file's
   */
  record Usage(long allocatedBytes, long extents, long seams, long foreignBytes) {}

  /**
   * @param next the newly staged chunks; empty if none were requested or could be placed
   */
  @Tag(1051)
  record Committed(Attr attr, Usage usage, List<ChunkPlace> next) implements ExtentReply {}

  /**
   * @param outcomes one for each file of a {@link CommitFiles}, in order
   * @param usage that of the only file; null for a pack
   * @param next the newly staged chunks; empty if none were requested or could be placed
   * @param reasons the {@link ErrorReply#reasonNumber} of each outcome, which has its own only from
   *     level 8
   */
  @Tag(3011)
  record FilesCommitted(
      List<MasterReply.PackedOutcome> outcomes,
      @Nullable Usage usage,
      List<ChunkPlace> next,
      int[] reasons)
      implements ExtentReply {
    public FilesCommitted(
        List<MasterReply.PackedOutcome> outcomes, @Nullable Usage usage, List<ChunkPlace> next) {
      this(outcomes, usage, next, new int[0]);
    }

    /** Why the file at an index was refused; null if it was committed. */
    public @Nullable ErrorReply refusal(int index) {
      ErrorReply refusal = outcomes.get(index).refusal();
      return refusal == null || refusal.reasonNumber() != 0 || index >= reasons.length
          ? refusal
          : new ErrorReply(
              refusal.code(), refusal.detail(), reasons[index], refusal.exception().argument());
    }

    /** The reply to a commit that is not a pack. */
    public static FilesCommitted of(Attr attr, Usage usage, List<ChunkPlace> next) {
      return new FilesCommitted(List.of(new MasterReply.PackedOutcome(attr, null)), usage, next);
    }

    /** The file of a commit that is not a pack. */
    public Attr attr() {
      return Objects.requireNonNull(outcomes.getFirst().attr());
    }
  }

  /**
   * @param length how much of the requested range was cloned
   */
  @Tag(1052)
  record Cloned(Attr attr, long length) implements ExtentReply {}

  /**
   * @param bytes total length of the extents that were moved
   */
  @Tag(1053)
  record Relocated(long bytes) implements ExtentReply {}

  /**
   * @param writer host name of the client that holds the lease, or null if nobody does
   */
  @Tag(1054)
  record FileUsage(Attr attr, Usage usage, @Nullable String writer) implements ExtentReply {}

  /**
   * @param version the file's version for the term; -1 if there is no lease
   */
  @Tag(4301)
  record VersionLeased(long version) implements ExtentReply {}

  /**
   * @param next the {@code after} of the next page, 0 at the end
   */
  @Tag(1055)
  record FileCandidates(List<FileUsage> files, long next) implements ExtentReply {}

  /**
   * @param liveBytes referenced bytes, each counted once
   * @param pack whether the chunk was written for many small files
   */
  record ChunkCandidate(
      long group,
      long chunk,
      String policy,
      long storedBytes,
      long liveBytes,
      long references,
      boolean pack) {}

  /**
   * @param next the {@code after} of the next page, 0 at the end; a page before it may be empty
   */
  @Tag(1056)
  record ChunkCandidates(List<ChunkCandidate> chunks, long next) implements ExtentReply {}

  /** A range of a chunk. */
  record Range(long offset, long length) {}

  /**
   * @param ranges the referenced bytes in order, without overlaps; a prefix if there are more than
   *     {@link ExtentCommand#MAX_EDITS}
   */
  @Tag(1057)
  record LiveRanges(Chunk chunk, List<Range> ranges) implements ExtentReply {}

  /**
   * @param continued whether an earlier page listed this file too, possibly with the same chunks,
   *     or it is in a snapshot
   * @param chunks the index of a place is the offset of its first extent divided by the chunk size
   */
  record FileContent(Attr attr, String path, boolean continued, List<Chunk> chunks) {}

  /**
   * @param next the request for the next page, null at the end
   */
  @Tag(1058)
  record ContentPage(List<FileContent> files, ExtentRequest.@Nullable ScanContent next)
      implements ExtentReply {}

  @Tag(1059)
  record ChunkState(Chunk chunk) implements ExtentReply {}

  /** A staged file, whose first bytes are complete. */
  @Tag(5500)
  record Resumed(MasterReply.Opened opened, long bytes) implements ExtentReply {}
}
