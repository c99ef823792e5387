package dev.ashlar.s3.wire;

import com.dynatrace.hash4j.hashing.HashSink;
import com.dynatrace.hash4j.hashing.HashStream128;
import com.dynatrace.hash4j.hashing.HashStream64;
import com.dynatrace.hash4j.hashing.Hashing;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** The algorithms of S3's checksums, under their names in the protocol. */
public enum Algorithm {
  CRC32(4, 0xEDB88320L),
  CRC32C(4, 0x82F63B78L),
  CRC64NVME(8, Crc64Nvme.POLYNOMIAL),
  SHA1(20, 0),
  SHA256(32, 0),
  SHA512(64, 0),
  MD5(16, 0),
  XXHASH64(8, 0),
  XXHASH3(8, 0),
  XXHASH128(16, 0);

  public static final String HEADER_PREFIX = "x-amz-checksum-";

  /** A checksum that is being computed. */
  public record Running(Consumer<ByteBuffer> update, Supplier<byte[]> finish) {}

  private final int bytes;

  /** The polynomial of a CRC, in reflected form. */
  private final long polynomial;

  Algorithm(int bytes, long polynomial) {
    this.bytes = bytes;
    this.polynomial = polynomial;
  }

  public static Algorithm parse(String name) throws S3Exception {
    for (Algorithm algorithm : values()) {
      if (algorithm.name().equalsIgnoreCase(name)) {
        return algorithm;
      }
    }
    throw S3Error.NOT_IMPLEMENTED.because(
        "The checksum '" + name + "' is not supported: use one of " + Arrays.toString(values()));
  }

  /** For an algorithm that every JDK has. */
  public static MessageDigest digest(String name) {
    try {
      return MessageDigest.getInstance(name);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }

  public int bytes() {
    return bytes;
  }

  public String header() {
    return HEADER_PREFIX + name().toLowerCase(Locale.ROOT);
  }

  public String element() {
    return "Checksum" + name();
  }

  public boolean isCrc() {
    return polynomial != 0;
  }

  public Running start() {
    return switch (this) {
      case CRC32 -> running(new java.util.zip.CRC32());
      case CRC32C -> running(new java.util.zip.CRC32C());
      case CRC64NVME -> {
        Crc64Nvme crc = new Crc64Nvme();
        yield new Running(crc::update, () -> toBytes(crc.value()));
      }
      case XXHASH64, XXHASH3 -> {
        HashStream64 hash = (this == XXHASH64 ? Hashing.xxh64() : Hashing.xxh3_64()).hashStream();
        yield running(hash, () -> toBytes(hash.getAsLong()));
      }
      case XXHASH128 -> {
        HashStream128 hash = Hashing.xxh3_128().hashStream();
        yield running(
            hash,
            () ->
                ByteBuffer.allocate(bytes)
                    .putLong(hash.get().getMostSignificantBits())
                    .putLong(hash.get().getLeastSignificantBits())
                    .array());
      }
      case SHA1, SHA256, SHA512, MD5 -> {
        MessageDigest digest = digest(name().replace("SHA", "SHA-"));

        yield new Running(digest::update, digest::digest);
      }
    };
  }

  private Running running(java.util.zip.Checksum crc) {
    return new Running(crc::update, () -> toBytes(crc.getValue()));
  }

  private static Running running(HashSink hash, Supplier<byte[]> finish) {
    byte[] piece = new byte[8 << 10];
    return new Running(
        data -> {
          while (data.hasRemaining()) {
            int count = Math.min(piece.length, data.remaining());
            data.get(piece, 0, count);
            hash.putBytes(piece, 0, count);
          }
        },
        finish);
  }

  private byte[] toBytes(long crc) {
    return Arrays.copyOfRange(ByteBuffer.allocate(8).putLong(crc).array(), 8 - bytes, 8);
  }

  /** Computes the CRC of two concatenated pieces from their CRCs. An empty piece has CRC zero. */
  public byte[] combine(byte[] first, byte[] second, long secondLength) {
    long crc = new BigInteger(1, first).longValue();
    long power = 1L << (8 * bytes - 1 - 8); // x^8
    for (long left = secondLength; left > 0; left >>= 1) {
      if ((left & 1) != 0) {
        crc = multiply(crc, power);
      }
      power = multiply(power, power);
    }
    return toBytes(crc ^ new BigInteger(1, second).longValue());
  }

  private long multiply(long a, long b) {
    long product = 0;
    long shifted = b;
    for (int bit = 8 * bytes - 1; bit >= 0; bit--) {
      product ^= -((a >>> bit) & 1) & shifted;
      shifted = (shifted >>> 1) ^ (-(shifted & 1) & polynomial);
    }
    return product;
  }
}
