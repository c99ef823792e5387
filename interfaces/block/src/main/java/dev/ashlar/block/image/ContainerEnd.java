package dev.ashlar.block.image;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.BitSet;

/**
 * Finds where a virtual disk ends, from its own tables. A file that goes on after that end may be a
 * raw disk whose guest has stored the image on it. The tables are not trusted.
 */
public final class ContainerEnd {
  public static final int VHD_FOOTER_BYTES = 512;

  private static final int SECTOR = 512;
  private static final int PAGE = 1 << 16;
  private static final long MIB = 1 << 20;
  private static final long VHD_COOKIE = 0x636f6e6563746978L;
  private static final int VHD_FIXED = 2;
  private static final long VHD_UNALLOCATED = 0xffff_ffffL;
  private static final int VMDK_MAGIC = 0x564d444b;
  private static final int VMDK_COMPRESSED = 1 << 16;

  /** The first four bytes of the GUIDs of two regions and a metadata item of VHDX. */
  private static final int VHDX_BLOCK_TABLE = 0x2DC27766;

  private static final int VHDX_METADATA = 0x8B7CA206;
  private static final int VHDX_FILE_PARAMETERS = 0xCAA16737;

  private interface EntryVisitor {
    void visit(long entry) throws IOException;
  }

  private final ImageBytes image;
  private final ByteOrder order;
  private final ByteBuffer header;
  private long end;

  /** The bytes of tables that may still be read. Those of a valid image do not overlap. */
  private long budget;

  private ContainerEnd(ImageFormat format, ImageBytes image) throws IOException {
    this.image = image;
    boolean bigEndian =
        format == ImageFormat.QCOW || format == ImageFormat.QCOW2 || format == ImageFormat.VPC;
    order = bigEndian ? ByteOrder.BIG_ENDIAN : ByteOrder.LITTLE_ENDIAN;
    header = read(0, SECTOR);
    budget = image.size();
  }

  /** Whether a file that starts with a virtual disk has more bytes than belong to it. */
  public static boolean isFollowedByMore(ImageFormat format, ImageBytes image) throws IOException {
    ContainerEnd container = new ContainerEnd(format, image);
    switch (format) {
      case QCOW -> container.qcow();
      case QCOW2 -> container.qcow2();
      case QED -> container.qed();
      case VMDK -> container.vmdk();
      case VHDX -> container.vhdx();
      case VPC -> container.vhd();
      case VDI -> container.vdi();
      case PARALLELS -> container.parallels();
      default -> throw new IllegalArgumentException(format + " is no virtual disk");
    }
    return container.end < image.size();
  }

  /**
   * Whether an image is a fixed VHD: a raw disk, and a footer that states the size of that disk.
   */
  public static boolean isFixedVhd(ImageBytes image) throws IOException {
    long diskBytes = image.size() - VHD_FOOTER_BYTES;
    ByteBuffer footer = image.read(diskBytes, VHD_FOOTER_BYTES);
    return footer.getLong(0) == VHD_COOKIE
        && footer.getInt(60) == VHD_FIXED
        && footer.getLong(48) == diskBytes;
  }

  private ByteBuffer read(long offset, int length) throws IOException {
    return image.read(offset, length).order(order);
  }

  private long unsigned(int offset) {
    return Integer.toUnsignedLong(header.getInt(offset));
  }

  private void covers(long offset, long length) {
    end = Math.max(end, Math.ceilDiv(offset + length, SECTOR) * SECTOR);
  }

  /** Visits the entries of a table that are not zero. They have 4 or 8 bytes. */
  private void table(long offset, long entries, int width, EntryVisitor visitor)
      throws IOException {
    long bytes = Math.clamp(entries, 0, budget / width) * width;
    budget -= bytes;
    covers(offset, bytes);
    for (long done = 0; done < bytes; done += PAGE) {
      ByteBuffer page = read(offset + done, (int) Math.min(PAGE, bytes - done));
      while (page.hasRemaining()) {
        long entry = width == Long.BYTES ? page.getLong() : Integer.toUnsignedLong(page.getInt());
        if (entry != 0) {
          visitor.visit(entry);
        }
      }
    }
  }

  private void qcow() throws IOException {
    int clusterBits = Math.clamp(header.get(32), 9, 16);
    int tableBits = Math.clamp(header.get(33), 6, 13);
    long cluster = 1L << clusterBits;
    int offsetBits = 63 - clusterBits;
    EntryVisitor data =
        entry -> {
          if (entry < 0) { // compressed
            covers(entry & ((1L << offsetBits) - 1), (entry >>> offsetBits) & (cluster - 1));
          } else {
            covers(entry, cluster);
          }
        };
    long tables = Math.ceilDiv(header.getLong(24), cluster << tableBits);
    table(
        header.getLong(40), tables, Long.BYTES, at -> table(at, 1L << tableBits, Long.BYTES, data));
  }

  /** The end is that of the last cluster with a reference count. */
  private void qcow2() throws IOException {
    int cluster = 1 << Math.clamp(header.getInt(20), 9, 21);
    int countBits = 1 << (header.getInt(4) >= 3 ? Math.clamp(header.getInt(96), 0, 6) : 4);
    long tableBytes = Math.min(unsigned(56) * cluster, 8 * MIB); // the limit of qemu
    ByteBuffer blocks = read(header.getLong(48), (int) tableBytes);
    for (int index = blocks.limit() / Long.BYTES - 1; index >= 0 && budget > 0; index--) {
      long block = blocks.getLong(index * Long.BYTES);
      if (block != 0) {
        budget -= cluster;
        int bits = BitSet.valueOf(read(block, cluster)).length();
        if (bits > 0) {
          covers(0, (index * (8L * cluster / countBits) + Math.ceilDiv(bits, countBits)) * cluster);
          return;
        }
      }
    }
  }

  private void qed() throws IOException {
    long cluster = unsigned(4);
    long entries = unsigned(8) * cluster / Long.BYTES;
    table(
        header.getLong(40),
        entries,
        Long.BYTES,
        at -> table(at, entries, Long.BYTES, data -> covers(data, cluster)));
  }

  private void vmdk() throws IOException {
    long directory = header.getLong(56);
    if (directory == -1) { // a stream, which ends with a second header and a marker
      covers(0, read(image.size() - 2 * SECTOR, SECTOR).getInt(0) == VMDK_MAGIC ? image.size() : 0);
      return;
    }
    long grain = Math.clamp(header.getLong(20), 1, 1 << 21);
    long perTable = Math.clamp(unsigned(44), 1, 1 << 16);
    long[] last = {0};
    covers(0, header.getLong(64) * SECTOR);
    table(
        directory * SECTOR,
        Math.ceilDiv(header.getLong(12), grain * perTable),
        Integer.BYTES,
        at ->
            table(
                at * SECTOR,
                perTable,
                Integer.BYTES,
                sector -> last[0] = Math.max(last[0], sector)));
    // A compressed grain may have grown, and markers may follow it.
    boolean compressed = (header.getInt(8) & VMDK_COMPRESSED) != 0;
    covers(last[0] * SECTOR, (compressed ? 2 * grain : grain) * SECTOR);
  }

  private void vhdx() throws IOException {
    ByteBuffer active = read(PAGE, SECTOR);
    covers(active.getLong(72), Integer.toUnsignedLong(active.getInt(68))); // the log
    ByteBuffer regions = read(3 * PAGE, PAGE);
    long[] last = {0};
    long blockBytes = 0;
    for (int i = 0; i < Math.clamp(regions.getInt(8), 0, 16); i++) {
      int at = 16 + 32 * i;
      long offset = regions.getLong(at + 16);
      long length = Integer.toUnsignedLong(regions.getInt(at + 24));
      covers(offset, length);
      if (regions.getInt(at) == VHDX_BLOCK_TABLE) {
        table(
            offset,
            length / Long.BYTES,
            Long.BYTES,
            entry -> last[0] = Math.max(last[0], entry & -MIB));
      } else if (regions.getInt(at) == VHDX_METADATA) {
        blockBytes = vhdxBlockBytes(offset);
      }
    }
    covers(last[0], blockBytes);
  }

  private long vhdxBlockBytes(long metadata) throws IOException {
    ByteBuffer items = read(metadata, PAGE);
    for (int at = 32; at < PAGE; at += 32) {
      if (items.getInt(at) == VHDX_FILE_PARAMETERS) {
        return Integer.toUnsignedLong(
            read(metadata + items.getInt(at + 16), Integer.BYTES).getInt());
      }
    }
    return 0;
  }

  /** A dynamic VHD ends with a copy of its header, unless it is truncated. */
  private void vhd() throws IOException {
    if (read(image.size() - VHD_FOOTER_BYTES, Long.BYTES).getLong() == VHD_COOKIE) {
      covers(0, image.size());
      return;
    }
    ByteBuffer dynamic = read(header.getLong(16), SECTOR);
    long blockBytes = Integer.toUnsignedLong(dynamic.getInt(32));
    table(
        dynamic.getLong(16),
        dynamic.getInt(28),
        Integer.BYTES,
        sector -> covers(sector == VHD_UNALLOCATED ? 0 : sector * SECTOR + blockBytes, 2 * SECTOR));
  }

  private void vdi() {
    covers(unsigned(0x158), unsigned(0x184) * (unsigned(0x178) + unsigned(0x17c)));
  }

  private void parallels() throws IOException {
    long cluster = unsigned(28) * SECTOR;
    long unit = header.get(6) == 'F' ? cluster : SECTOR; // "WithouFreSpacExt" counts clusters
    covers(0, unsigned(48) * SECTOR);
    covers(header.getLong(56) * SECTOR, cluster); // the format extension
    table(64, unsigned(32), Integer.BYTES, entry -> covers(entry * unit, cluster));
  }
}
