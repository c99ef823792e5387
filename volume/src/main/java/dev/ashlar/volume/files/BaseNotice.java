package dev.ashlar.volume.files;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.ReservedNames;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.LogBase;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A message from the volume-cleaner job to the writer of a volume, stored in an extended attribute
 * of the volume's log. It names the newest state in the volume's store on which the log can build
 * (its <em>base</em>), and says how urgently space must be freed. On a snapshot, the attribute only
 * repeats the base that the snapshot's log records.
 *
 * @param base the newest base for the log
 * @param from the epoch that it replaces
 * @param volumeBytes the size of the volume at the floor of that base
 */
public record BaseNotice(LogBase base, Epoch from, long volumeBytes, Pressure pressure) {
  public static final String ATTRIBUTE = ReservedNames.BASE_ATTRIBUTE;

  private static final Pattern TEXT = Pattern.compile("([0-9a-f]{1,16} ){5}[012]");

  /** How hard the job works to free space. The order is part of the format. */
  public enum Pressure {
    NONE,
    /** The cluster is short of space, and some is about to be freed. */
    RECLAIMING,
    /** Garbage is made faster than it is removed. */
    OVERLOADED
  }

  public static Optional<BaseNotice> read(AshlarFileSystem fs, long inode) throws AshlarException {
    byte[] bytes =
        Calls.orElse(() -> fs.getxattr(inode, ATTRIBUTE), new byte[0], ErrorCode.NO_ATTRIBUTE);
    String text = new String(bytes, StandardCharsets.US_ASCII);
    if (!TEXT.matcher(text).matches()) {
      return Optional.empty();
    }
    long[] numbers =
        Stream.of(text.split(" ", -1))
            .mapToLong(word -> Long.parseUnsignedLong(word, 16))
            .toArray();
    return Optional.of(
        new BaseNotice(
            new LogBase(numbers[0], new Epoch(numbers[1]), numbers[2]),
            new Epoch(numbers[3]),
            numbers[4],
            Pressure.values()[(int) numbers[5]]));
  }

  /** A notice that only repeats the base of a log, in case its footers are lost. */
  public static BaseNotice repeating(LogBase base, long volumeBytes) {
    return new BaseNotice(base, base.epoch(), volumeBytes, Pressure.NONE);
  }

  /** Reads the notice if it describes a state of a log of this length completely. */
  public static Optional<BaseNotice> readState(AshlarFileSystem fs, Inode log, long logBytes)
      throws AshlarException {
    return read(fs, log.number())
        .filter(notice -> notice.base.hasStore() && notice.volumeBytes > 0)
        .filter(notice -> notice.base.floor() >= 0)
        .filter(notice -> notice.base.floor() <= logBytes / BLOCK_BYTES);
  }

  public void write(AshlarFileSystem fs, long inode) throws AshlarException {
    fs.setxattr(inode, ATTRIBUTE, encode(), false, false);
  }

  @SuppressWarnings("EnumOrdinal")
  public byte[] encode() {
    return "%x %x %x %x %x %x"
        .formatted(
            base.store(),
            base.epoch().id(),
            base.floor(),
            from.id(),
            volumeBytes,
            pressure.ordinal())
        .getBytes(StandardCharsets.US_ASCII);
  }

  public BaseNotice with(Pressure next) {
    return new BaseNotice(base, from, volumeBytes, next);
  }

  /** Whether a log with this base and length has still to take the new base. */
  public boolean appliesTo(LogBase current, long logBytes) {
    if (!base.hasData()) {
      return !current.hasData() && base.hasStore() && current.store() != base.store();
    }
    return current.store() == base.store()
        && current.epoch().equals(from)
        && base.floor() > current.floor()
        && base.floor() <= logBytes / BLOCK_BYTES;
  }
}
