package dev.ashlar.block.image;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;

/** The formats that {@code volume import} tells apart by the first bytes of a file. */
public enum ImageFormat {
  QCOW(Kind.CONTAINER, "qcow qcow2", "QFI\\xfb\\x00{3}\\x01"),
  QCOW2(Kind.CONTAINER, "qcow2 qcow qc2", "QFI\\xfb"),
  QED(Kind.CONTAINER, "qed", "QED\\x00"),
  VMDK(
      Kind.CONTAINER,
      "vmdk",
      "KDMV|COWD|# Disk DescriptorFile|(?:#[^\\n]*+\\n|\\s){0,64}+version=[123]\\r?\\n"),
  VHDX(Kind.CONTAINER, "vhdx avhdx", "vhdxfile"),
  VPC(Kind.CONTAINER, "vhd vpc avhd", "conectix"),
  VDI(Kind.CONTAINER, "vdi", ".{64}\\x7f\\x10\\xda\\xbe"),
  PARALLELS(Kind.CONTAINER, "hds", "WithoutFreeSpace|WithouFreSpacExt"),
  GZIP(
      Kind.COMPRESSED,
      "gz z",
      "\\x1f(?:\\x8b\\x08|\\x9d[\\x8c-\\x90])"), // gzip also reads compress(1)
  XZ(Kind.COMPRESSED, "xz", "\\xfd7zXZ\\x00"),
  LZMA(Kind.COMPRESSED, "lzma", "\\x5d\\x00\\x00..\\xff{8}\\x00"),
  ZSTD(Kind.COMPRESSED, "zst zstd", "\\x28\\xb5\\x2f\\xfd|[\\x50-\\x5f]\\x2a\\x4d\\x18"),
  BZIP2(Kind.COMPRESSED, "bz2", "BZh[1-9]1AY&SY"),
  LZ4(Kind.COMPRESSED, "lz4", "\\x04\\x22\\x4d\\x18|\\x02\\x21\\x4c\\x18"),
  LZIP(Kind.COMPRESSED, "lz", "LZIP\\x01"),
  LZOP(Kind.COMPRESSED, "lzo", "\\x89LZO\\x00"),
  ZIP(Kind.ARCHIVE, "zip", "PK\\x03\\x04"),
  SEVEN_ZIP(Kind.ARCHIVE, "7z", "7z\\xbc\\xaf\\x27\\x1c"),
  TAR(Kind.ARCHIVE, "tar ova xva", ".{257}ustar"),
  RAR(Kind.ARCHIVE, "rar", "Rar!\\x1a\\x07"),
  CPIO(Kind.ARCHIVE, "cpio", "07070[12]\\p{XDigit}{104}"),
  VMA(Kind.FOREIGN, "vma", "VMA\\x00"),
  SESPARSE(Kind.FOREIGN, "", "\\xbe\\xba\\xfe\\xca\\x00{4}"),
  BOCHS(Kind.FOREIGN, "", "Bochs Virtual HD Image"),
  CLOOP(Kind.FOREIGN, "cloop", "#!/bin/sh\\n#V\\d\\.\\d Format"),
  DMG(Kind.FOREIGN, "dmg sparseimage asif", "koly\\x00{3}\\x04|sprs\\x00{3}|shdw\\x00{3}|encrcdsa"),
  EWF(Kind.FOREIGN, "e01 ex01", "[EL]VF\\x09\\r\\n\\xff\\x00|EVF2\\r\\n\\x81"),
  WIM(Kind.FOREIGN, "wim esd", "MSWIM\\x00{3}"),
  OVF(Kind.FOREIGN, "ovf", "<\\?xml.*<(?:ovf:)?Envelope"),
  ANDROID_SPARSE(Kind.FOREIGN, "simg", "\\x3a\\xff\\x26\\xed"),
  PARTCLONE(Kind.FOREIGN, "", "partclone-image"),
  NTFSCLONE(Kind.FOREIGN, "", "\\x00ntfsclone-image"),
  RBD_EXPORT(Kind.FOREIGN, "", "rbd (?:diff|image) v\\d\\n"),
  ZFS_STREAM(Kind.FOREIGN, "", "\\x00{4}.{4}\\xac\\xcb\\xba\\xf5\\x02\\x00{3}"),
  BTRFS_STREAM(Kind.FOREIGN, "", "btrfs-stream\\x00"),
  ASHLAR_STREAM(Kind.FOREIGN, "", "ASHLAR STREAM \\d"),
  RAW(Kind.RAW, "raw iso", "");

  /** The number of bytes that {@link #detect} needs. */
  public static final int HEAD_BYTES = 4096;

  public enum Kind {
    RAW,
    /** A virtual disk that qemu-img converts. */
    CONTAINER,
    /** Another image, compressed by the program that has the format's name. */
    COMPRESSED,
    /** Any number of files. */
    ARCHIVE,
    /** A container or a backup that only the program which has made it can unpack. */
    FOREIGN
  }

  public final Kind kind;

  @SuppressWarnings("ImmutableEnumChecker") // it is unmodifiable
  private final List<String> extensions;

  private final Pattern signature;

  /**
   * @param extensions those of file names that promise this format, separated by spaces
   */
  ImageFormat(Kind kind, String extensions, String signature) {
    this.extensions = extensions.isEmpty() ? List.of() : List.of(extensions.split(" ", -1));
    this.kind = kind;
    this.signature = Pattern.compile(signature, Pattern.DOTALL);
  }

  public static ImageFormat detect(byte[] head) {
    String bytes = new String(head, StandardCharsets.ISO_8859_1);
    return Arrays.stream(values())
        .filter(format -> format.signature.matcher(bytes).lookingAt())
        .findFirst()
        .orElse(RAW);
  }

  /** The formats that a file's name promises. None for a name such as disk.img, which is open. */
  public static List<ImageFormat> promisedBy(String name) {
    String lower = name.toLowerCase(Locale.ROOT);
    return lower.endsWith("-flat.vmdk")
        ? List.of(RAW)
        : Arrays.stream(values())
            .filter(
                format -> format.extensions.stream().anyMatch(each -> lower.endsWith("." + each)))
            .toList();
  }

  @Override
  public String toString() {
    return this == SEVEN_ZIP ? "7z" : name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
