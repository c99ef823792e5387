package dev.ashlar.protocol;

import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A redundancy scheme and layout: {@code rs-6-3}, {@code xor-2-1} or {@code mirror-3}, optionally
 * followed by the cell size as in {@code rs-6-3-64k}, and then by the maximum block size as in
 * {@code rs-6-3-64k-1024k}. The suffix {@code @ssd} stores the data on SSDs.
 *
 * @param k the number of data blocks of a chunk (1 for a mirror)
 * @param m the number of parity blocks or additional copies, which is how many blocks may be lost
 * @param cellBytes the stripe unit: consecutive bytes of a file on one server; a multiple of {@link
 *     BlockLayout#SLICE_BYTES}
 * @param blockBytes the maximum block size; a multiple of the cell, up to {@link
 *     BlockLayout#BLOCK_BYTES}
 * @param ssd whether the data is stored on the disks that are labelled as SSDs, and not on the
 *     others
 */
public record Policy(Kind kind, int k, int m, int cellBytes, int blockBytes, boolean ssd) {
  /** The family of the code. The order is the wire format: append only. */
  public enum Kind {
    /** Reed-Solomon, with any number of parity blocks. */
    RS,
    /** One parity block. */
    XOR,
    /** Whole copies. */
    MIRROR
  }

  /** The cell size of a policy that names none. */
  public static final int DEFAULT_CELL_BYTES = 64 << 10;

  /** Widest stripe accepted; beyond it groups become too hard to place. */
  public static final int MAX_WIDTH = 64;

  /** Largest cell accepted: 1 MiB. */
  public static final int MAX_CELL_BYTES = 1 << 20;

  private static final String SSD_SUFFIX = "@ssd";

  private static final Pattern TEXT =
      Pattern.compile(
          "(?:(rs|xor)-(\\d{1,3})-(\\d{1,3})|mirror-(\\d{1,3}))(?:-(\\d{1,4})k(?:-(\\d{1,4})k)?)?(@ssd)?",
          Pattern.CASE_INSENSITIVE);

  /** Throws IllegalArgumentException for an invalid code or layout. */
  public Policy {
    requireValidCode(kind, k, m);
    requireValidLayout(cellBytes, blockBytes);
  }

  /** On hard disks, with the largest blocks. */
  public Policy(Kind kind, int k, int m, int cellBytes) {
    this(kind, k, m, cellBytes, largestBlock(cellBytes), false);
  }

  private static void requireValidCode(Kind kind, int k, int m) {
    if (k < 1 || m < 0 || k + m > MAX_WIDTH) {
      throw new IllegalArgumentException(
          "A policy needs 1 to "
              + MAX_WIDTH
              + " blocks per stripe, at least one of data, but k="
              + k
              + " m="
              + m);
    }
    if (kind == Kind.XOR && m != 1) {
      throw new IllegalArgumentException(
          "An xor policy has exactly one parity block, as in xor-2-1, but m=" + m);
    }
    if (kind == Kind.MIRROR && k != 1) {
      throw new IllegalArgumentException("A mirror has one data block, but k=" + k);
    }
  }

  private static void requireValidLayout(int cellBytes, int blockBytes) {
    if (cellBytes < BlockLayout.SLICE_BYTES
        || cellBytes > MAX_CELL_BYTES
        || cellBytes % BlockLayout.SLICE_BYTES != 0) {
      throw new IllegalArgumentException(
          "The cell size must be a multiple of "
              + (BlockLayout.SLICE_BYTES >> 10)
              + "k up to 1024k, but is "
              + cellBytes
              + " bytes");
    }
    if (blockBytes < cellBytes
        || blockBytes > BlockLayout.BLOCK_BYTES
        || blockBytes % cellBytes != 0) {
      throw new IllegalArgumentException(
          "The block size must be a multiple of the cell's "
              + (cellBytes >> 10)
              + "k up to "
              + (BlockLayout.BLOCK_BYTES >> 10)
              + "k, but is "
              + blockBytes
              + " bytes");
    }
  }

  private static int largestBlock(int cellBytes) {
    return BlockLayout.BLOCK_BYTES / Math.max(1, cellBytes) * cellBytes;
  }

  /**
   * Parses the text form.
   *
   * @throws IllegalArgumentException with a message that describes the valid forms
   */
  public static Policy parse(String text) {
    Matcher t = TEXT.matcher(text);
    if (!t.matches()) {
      throw new IllegalArgumentException(
          "No policy is called '"
              + text
              + "': use rs-K-M, xor-K-1 or mirror-N, for example rs-6-3, or mirror-3@ssd on SSDs");
    }
    int cell = kib(t.group(5), DEFAULT_CELL_BYTES);
    int block = kib(t.group(6), largestBlock(cell));
    boolean ssd = t.group(7) != null;
    if (t.group(1) == null) {
      int copies = Integer.parseInt(t.group(4));
      if (copies < 1) {
        throw new IllegalArgumentException("A mirror needs at least one copy, as in mirror-3");
      }
      return new Policy(Kind.MIRROR, 1, copies - 1, cell, block, ssd);
    }
    Kind kind = t.group(1).equalsIgnoreCase("rs") ? Kind.RS : Kind.XOR;
    int k = Integer.parseInt(t.group(2));
    return new Policy(kind, k, Integer.parseInt(t.group(3)), cell, block, ssd);
  }

  private static int kib(@Nullable String text, int defaultValue) {
    return text == null ? defaultValue : Integer.parseInt(text) << 10;
  }

  /** Blocks of a chunk: k + m. */
  public int width() {
    return k + m;
  }

  /**
   * The minimum number of durable blocks for a commit: enough to survive one more loss, if the
   * policy has any redundancy.
   */
  public int minimumBlocks() {
    return Math.min(k + 1, width());
  }

  /** Bytes of a file in one stripe: a cell of each data block. */
  public int stripeBytes() {
    return k * cellBytes;
  }

  /** Bytes of a file that one chunk covers; the last chunk of a file may hold fewer. */
  public long chunkBytes() {
    return (long) k * blockBytes();
  }

  /** The same code and layout in the given device class. */
  public Policy withSsd(boolean onSsds) {
    return new Policy(kind, k, m, cellBytes, blockBytes, onSsds);
  }

  @Override
  public String toString() {
    return ssd() ? layout() + SSD_SUFFIX : layout();
  }

  private String layout() {
    String base =
        kind == Kind.MIRROR
            ? "mirror-" + width()
            : kind.name().toLowerCase(Locale.ROOT) + "-" + k + "-" + m;
    boolean largest = blockBytes() == largestBlock(cellBytes);
    if (cellBytes == DEFAULT_CELL_BYTES && largest) {
      return base;
    }
    String cell = base + "-" + (cellBytes >> 10) + "k";
    return largest ? cell : cell + "-" + (blockBytes() >> 10) + "k";
  }
}
