package dev.ashlar.block.image;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Finds out whether a virtual disk depends on other files. qemu-img would open any path or URL that
 * an image names, so this check reads the headers itself.
 */
public final class ImageHeaders {
  private static final int SECTOR_BYTES = 512;
  private static final int QCOW2_EXTERNAL_DATA = 1 << 2;
  private static final int QED_BACKING_FILE = 1;
  private static final int VPC_DIFFERENCING = 4;
  private static final int VDI_FIXED = 2;

  /** qemu looks for the name of a parent in these sectors, wherever the descriptor is. */
  private static final int VMDK_PARENT_BYTES = 20 * SECTOR_BYTES;

  private static final int MAX_DESCRIPTOR_BYTES = 1 << 20;
  private static final Pattern VMDK_EXTENT =
      Pattern.compile("(?m)^\\s*(?:RW|RDONLY|NOACCESS)\\s+\\d+\\s+(\\w+)");
  private static final String BACKING_FILE = "a backing file";
  private static final String EXTENTS = "other extent files";

  private ImageHeaders() {}

  /** Describes the other files that an image needs, if there are any. */
  public static Optional<String> dependency(ImageFormat format, FileChannel file)
      throws IOException {
    ImageBytes image = ImageBytes.of(file);
    ByteBuffer bigEndian = image.read(0, SECTOR_BYTES);
    ByteBuffer littleEndian = bigEndian.duplicate().order(ByteOrder.LITTLE_ENDIAN);
    return switch (format) {
      case QCOW, QCOW2 ->
          dependencyIf(bigEndian.getLong(8) != 0, BACKING_FILE)
              .or(() ->
                  dependencyIf(
                      bigEndian.getInt(4) >= 3
                          && (bigEndian.getLong(72) & QCOW2_EXTERNAL_DATA) != 0,
                      "an external data file"));
      case QED -> dependencyIf((littleEndian.getLong(16) & QED_BACKING_FILE) != 0, BACKING_FILE);
      case VPC -> dependencyIf(bigEndian.getInt(60) == VPC_DIFFERENCING, BACKING_FILE);
      case VDI -> dependencyIf(littleEndian.getInt(76) > VDI_FIXED, BACKING_FILE);
      case VMDK -> vmdkDependency(image, littleEndian);
      default -> Optional.empty(); // qemu refuses a differencing vhdx without opening its parent
    };
  }

  /** Accepts only a sparse extent whose embedded descriptor lists nothing but that extent. */
  private static Optional<String> vmdkDependency(ImageBytes image, ByteBuffer header)
      throws IOException {
    long capacity = header.getLong(12);
    long descriptorSector = header.getLong(28);
    if (!text(header).startsWith("KDMV")
        || capacity == 0
        || descriptorSector <= 0
        || descriptorSector > image.size() / SECTOR_BYTES) {
      return Optional.of(EXTENTS);
    }
    int length =
        (int) Math.clamp(header.getLong(36), 0L, MAX_DESCRIPTOR_BYTES / SECTOR_BYTES)
            * SECTOR_BYTES;
    String descriptor = text(image.read(descriptorSector * SECTOR_BYTES, length));
    List<String> extents =
        VMDK_EXTENT.matcher(descriptor).results().map(extent -> extent.group(1)).toList();
    String hints = descriptor + text(image.read(SECTOR_BYTES, VMDK_PARENT_BYTES));
    return dependencyIf(hints.contains("parentFileNameHint"), BACKING_FILE)
        .or(() -> dependencyIf(!extents.equals(List.of("SPARSE")), EXTENTS));
  }

  private static Optional<String> dependencyIf(boolean condition, String dependency) {
    return condition ? Optional.of(dependency) : Optional.empty();
  }

  /** The text up to the first NUL. */
  private static String text(ByteBuffer bytes) {
    return StandardCharsets.ISO_8859_1.decode(bytes.duplicate()).toString().split("\0", 2)[0];
  }
}
