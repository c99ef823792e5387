package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.time.Duration;
import java.util.List;

/** Queries about extent maps. They are answered at every feature level. */
public sealed interface ExtentRequest extends MasterRequest.Content {
  /** The largest {@code limit} of any query here. */
  int MAX_LIMIT = 10_000;

  /** {@link GetExtents} of the current version of a path, from offset 0. */
  @Tag(1010)
  @Needs(Privilege.READ_FILES)
  record OpenExtents(String path, boolean followLast, int limit, long client)
      implements ExtentRequest {}

  /**
   * The extents of one version that overlap a range, clipped to it. VERSION_GONE if the version was
   * not pinned and has been reclaimed. Answered by {@link ExtentReply.Extents}.
   *
   * @param version {@link ExtentCommand#LATEST}, or an earlier one, also of a deleted file
   * @param length {@link Long#MAX_VALUE} for all that follows
   * @param client if not 0, the version is pinned for one lease term; see {@link Renew}
   */
  @Tag(1011)
  @Needs(Privilege.READ_FILES)
  record GetExtents(long inode, long version, long offset, long length, int limit, long client)
      implements ExtentRequest {}

  /** A version of a file that a reader has open. */
  record Pin(long inode, long version) {}

  /** Renews leases and pins for one lease term. Answered by {@link MasterReply.Alive}. */
  @Tag(1012)
  @Needs(Privilege.READ_FILES)
  record Renew(long client, long[] epochs, List<Pin> pins) implements ExtentRequest {}

  /** Answered by {@link ExtentReply.FileUsage}. */
  @Tag(1013)
  @Needs(Privilege.READ_FILES)
  record GetUsage(long inode) implements ExtentRequest {}

  /**
   * Asks for the promise that no writer opens a file within {@link #TERM} of this request. It is
   * answered by {@link ExtentReply.VersionLeased}.
   */
  @Tag(4300)
  @Needs(Privilege.READ_FILES)
  record LeaseVersion(long inode) implements ExtentRequest {
    public static final Duration TERM = Duration.ofMillis(50);
  }

  /**
   * Files that are fragmented or have data under another policy than their own, in inode order.
   * Answered by {@link ExtentReply.FileCandidates}.
   */
  @Tag(1014)
  @Needs(Privilege.READ_ALL)
  record ListFileCandidates(long after, int limit) implements ExtentRequest {}

  /**
   * Chunks of which less than three quarters are referenced, and small packs, in id order. Answered
   * by {@link ExtentReply.ChunkCandidates}.
   */
  @Tag(1015)
  @Needs(Privilege.READ_ALL)
  record ListChunkCandidates(long after, int limit) implements ExtentRequest {}

  /**
   * The chunks with a narrow code that only snapshots refer to, in id order. Answered by {@link
   * ExtentReply.ChunkCandidates}, each with the policy that it should get.
   */
  @Tag(3107)
  @Needs(Privilege.READ_ALL)
  record ListFrozenNarrowChunks(long after, int limit) implements ExtentRequest {}

  /** Answered by {@link ExtentReply.LiveRanges}, or NOT_FOUND once nothing refers to the chunk. */
  @Tag(1016)
  @Needs(Privilege.READ_FILES)
  record GetLiveRanges(long group, long chunk) implements ExtentRequest {}

  /**
   * All files with the chunks they refer to, in order of inode and offset from the given position
   * on. Places name only blocks that count as present. Answered by {@link ExtentReply.ContentPage}.
   *
   * @param limit most files in the answer
   */
  @Tag(1017)
  @Needs(Privilege.READ_ALL)
  record ScanContent(long inode, long offset, int limit) implements ExtentRequest {
    /** The first page of all files. */
    public static ScanContent all(int limit) {
      return new ScanContent(0, 0, limit);
    }
  }

  /**
   * One chunk as {@link ScanContent} would list it now, or NOT_FOUND if no file has it any more.
   * Answered by {@link ExtentReply.ChunkState}.
   */
  @Tag(1018)
  @Needs(Privilege.READ_ALL)
  record InspectChunk(long group, long chunk) implements ExtentRequest {}
}
