package dev.ashlar.cli.fsck;

/**
 * One inconsistency that fsck found.
 *
 * @param path the file's path; empty for an unreferenced block, and for a chunk that is damaged
 *     beyond its policy, because some of its files may be readable
 * @param index the chunk's index in the file, or -1
 * @param chunk the chunk id in hexadecimal, empty if the problem concerns the whole file
 * @param block the index in the placement group, -1 if the problem concerns the whole chunk
 * @param server the chunk server's name, or empty
 * @param disk the disk id in hexadecimal, or empty
 * @param detail a one-sentence description
 */
public record Problem(
    Kind kind,
    String path,
    int index,
    String chunk,
    int block,
    String server,
    String disk,
    String detail) {
  /** A problem of a chunk that concerns no particular file. */
  static Problem ofChunk(Kind kind, long chunk, String detail) {
    return new Problem(kind, "", -1, Long.toHexString(chunk), -1, "", "", detail).withoutFile();
  }

  /** The same problem, with a detail that names the chunk in place of a file. */
  Problem withoutFile() {
    String subject = "chunk " + chunk + (block < 0 ? "" : ", block " + block);
    return new Problem(kind, "", -1, chunk, block, server, disk, subject + ": " + detail);
  }

  /** The kinds of problem. */
  public enum Kind {
    /** The file needs bytes of the chunk that can be neither read nor decoded. */
    LOST,
    /**
     * The chunk cannot be decoded now, but enough of its blocks are on unreachable servers that no
     * data is known to be lost.
     */
    AWAY,
    /** The metadata places the block on a disk that does not have it. */
    MISSING,
    /** The block's length or checksums are not those that the writer committed. */
    WRONG,
    /** The chunk has fewer blocks than its policy requires, and the masters know that. */
    DEGRADED,
    /** A disk could not be listed. */
    UNREACHABLE,
    /** No file references this block, and its deletion is not pending. */
    UNEXPECTED,
    /** The block could not be read, or parity does not match the data. */
    UNVERIFIED,
    /** The chunk has lost bytes, but none that a checked file needs. */
    UNNEEDED;

    /** Whether file data is unreadable, temporarily or permanently. */
    boolean isLoss() {
      return this == LOST || this == AWAY;
    }
  }
}
