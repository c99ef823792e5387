package dev.ashlar.protocol.internal.archive;

import java.util.Arrays;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.LongStream;

/**
 * A file of the archive, all of whose fields are in its name. It only grows, so each of its copies
 * is a prefix of the longest one.
 *
 * @param timeline increases whenever an operator accepts restored metadata
 * @param chain a random id of a log without gaps, and of the bases that it continues
 * @param id the writer's Raft term, followed by 32 bits that count its files
 * @param timeMs when it was created
 * @param index the log entry before the first of a LOG, and the last one that any other file covers
 * @param firstCrc the CRC32C of the first entry of a LOG; otherwise 0
 * @param previous the id of the file that this one continues, or 0
 * @param previousBytes the part of that file which all its copies have acknowledged
 */
public record ArchiveFile(
    Kind kind,
    long timeline,
    long chain,
    long id,
    long timeMs,
    long index,
    long firstCrc,
    long previous,
    long previousBytes) {
  private static final int NUMBERS = 8;

  public enum Kind {
    /** Raft entries. */
    LOG,
    /** Pages of a base, which is a copy of all rows. */
    BASE,
    /** An empty file that follows the last one of a complete base. */
    END,
    /** An empty file that records a successful restore test. */
    TESTED
  }

  public static long id(long term, long number) {
    return term << Integer.SIZE | number;
  }

  public String name() {
    return LongStream.of(timeline, chain, id, timeMs, index, firstCrc, previous, previousBytes)
        .mapToObj(Long::toHexString)
        .collect(Collectors.joining("-", kind.name().toLowerCase(Locale.ROOT) + "-", ""));
  }

  /** Returns empty for a name that this release would not write. */
  public static Optional<ArchiveFile> parse(String name) {
    String[] parts = name.split("-", -1);
    if (parts.length != 1 + NUMBERS) {
      return Optional.empty();
    }
    try {
      long[] n =
          Arrays.stream(parts, 1, parts.length)
              .mapToLong(part -> Long.parseUnsignedLong(part, 16))
              .toArray();
      Kind kind = Kind.valueOf(parts[0].toUpperCase(Locale.ROOT));
      return Optional.of(new ArchiveFile(kind, n[0], n[1], n[2], n[3], n[4], n[5], n[6], n[7]))
          .filter(file -> file.name().equals(name));
    } catch (IllegalArgumentException e) {
      return Optional.empty();
    }
  }
}
