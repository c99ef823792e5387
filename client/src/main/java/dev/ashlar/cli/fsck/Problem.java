package dev.ashlar.cli.fsck;

/**
 * One inconsistency that fsck found.
 *
 * @param path the file's path, empty for an unreferenced block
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
  /** The kinds of problem. */
  public enum Kind {
    /** More blocks of the chunk are known to be gone than its policy tolerates. */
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
    UNVERIFIED;

    /** Whether file data is unreadable, temporarily or permanently. */
    boolean isLoss() {
      return this == LOST || this == AWAY;
    }
  }
}
