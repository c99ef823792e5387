package dev.ashlar.s3.storage;

import dev.ashlar.client.CommitOptions;
import dev.ashlar.s3.wire.Checksum;
import java.io.ByteArrayOutputStream;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A part of a completed upload. */
public record Part(long offset, long size, @Nullable Checksum checksum) {
  /** Bytes per encoded part size: enough for 5 GiB, and 10,000 fit into an extended attribute. */
  private static final int SIZE_BYTES = 5;

  /** The parts of an object; none unless it is the unchanged result of a multipart upload. */
  public static List<Part> of(StoredObject object) {
    byte[] sizes = object.node().xattr(Xattrs.PART_SIZES);
    if (sizes == null || object.digest().upload().isEmpty()) {
      return List.of();
    }
    int count = sizes.length / SIZE_BYTES;
    Checksum whole = object.digest().checksum();
    byte[] checksums = object.node().xattr(Xattrs.PART_CHECKSUMS);
    List<Part> parts = new ArrayList<>();
    long offset = 0;
    for (int i = 0; i < count; i++) {
      long size = new BigInteger(1, sizes, i * SIZE_BYTES, SIZE_BYTES).longValue();
      Checksum checksum = null;
      if (whole != null
          && checksums != null
          && checksums.length == count * whole.algorithm().bytes()) {
        int width = whole.algorithm().bytes();
        checksum =
            Checksum.of(
                whole.algorithm(), Arrays.copyOfRange(checksums, i * width, (i + 1) * width));
      }
      parts.add(new Part(offset, size, checksum));
      offset += size;
    }
    return offset == object.size() ? parts : List.of();
  }

  /** The checksums are kept only if they fit. */
  public static CommitOptions addTo(CommitOptions options, List<Part> parts) {
    ByteArrayOutputStream sizes = new ByteArrayOutputStream();
    ByteArrayOutputStream checksums = new ByteArrayOutputStream();
    for (Part part : parts) {
      sizes.write(
          ByteBuffer.allocate(Long.BYTES).putLong(part.size).array(),
          Long.BYTES - SIZE_BYTES,
          SIZE_BYTES);
      if (part.checksum != null) {
        checksums.writeBytes(part.checksum.bytes());
      }
    }
    CommitOptions withSizes =
        parts.isEmpty() ? options : options.withXattr(Xattrs.PART_SIZES, sizes.toByteArray());
    return checksums.size() == 0 || checksums.size() > Xattrs.MAX_BYTES
        ? withSizes
        : withSizes.withXattr(Xattrs.PART_CHECKSUMS, checksums.toByteArray());
  }
}
