package dev.ashlar.volume.migration;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeSnapshotRow;
import dev.ashlar.protocol.message.VolumeUse;
import java.math.BigInteger;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads the attributes in which releases up to 0.7.0 kept what the row of a volume or a snapshot
 * has.
 */
public record OldAttributes(AshlarFileSystem fs, long inode) {
  public static final String MANAGER = "manager";
  public static final String GROW_TO = "grow-to";
  public static final String GUID = "guid";
  public static final String RECEIVED_AT = "received-at";
  public static final String ORIGIN = "origin";
  public static final String SAFETY = "safety";

  private static final Pattern NOTICE = Pattern.compile("([0-9a-f]{1,16} ){5}[012]");

  /**
   * The newest base of a log, as the job has announced it or as an absorbed snapshot repeats it.
   *
   * @param from the epoch that it replaces
   * @param volumeBytes 0 if that is unknown
   */
  public record Notice(
      LogState.Base base, long from, long volumeBytes, VolumeUse.Pressure pressure) {}

  /**
   * @param name without the prefix of all these attributes
   */
  public Optional<String> get(String name) throws AshlarException {
    return Calls.orElse(
        () ->
            Optional.of(new String(fs.getxattr(inode, VolumeFiles.ATTRIBUTE_PREFIX + name), UTF_8)),
        Optional.empty(),
        ErrorCode.NO_ATTRIBUTE,
        ErrorCode.NOT_FOUND);
  }

  private Optional<Long> number(String name) throws AshlarException {
    return get(name)
        .filter(text -> text.matches("-?\\d{1,19}"))
        .map(text -> new BigInteger(text).longValue());
  }

  @SuppressWarnings("EnumOrdinal") // it is the stored format
  public Optional<Notice> notice() throws AshlarException {
    return get("base")
        .filter(NOTICE.asMatchPredicate())
        .map(text -> {
          long[] numbers =
              Stream.of(text.split(" ", -1))
                  .mapToLong(word -> Long.parseUnsignedLong(word, 16))
                  .toArray();
          return new Notice(
              new LogState.Base(numbers[0], numbers[1], numbers[2]),
              numbers[3],
              numbers[4],
              VolumeUse.Pressure.values()[(int) numbers[5]]);
        });
  }

  public VolumeRow.Settings settings() throws AshlarException {
    return new VolumeRow.Settings(get(MANAGER).orElse(""), false, number(GROW_TO).orElse(0L));
  }

  public VolumeRow.@Nullable Origin origin() throws AshlarException {
    return get(ORIGIN)
        .map(text -> text.split("@", 2))
        .filter(parts -> parts.length == 2 && Stream.of(parts).allMatch(SnapshotNames::isValid))
        .map(parts -> new VolumeRow.Origin(0, parts[0], parts[1]))
        .orElse(null);
  }

  public VolumeSnapshotRow.@Nullable Receipt receipt(Attr file) throws AshlarException {
    Optional<Long> guid = number(GUID);
    return guid.isEmpty()
        ? null
        : new VolumeSnapshotRow.Receipt(guid.get(), number(RECEIVED_AT).orElse(file.modifiedNs()));
  }

  /** How much of a log clones may share, if that has been recorded. */
  public Optional<Long> clonedBytes() throws AshlarException {
    return number("cloned-bytes");
  }

  /** Whether a snapshot keeps the state before a rollback. */
  public boolean isSafetySnapshot() throws AshlarException {
    return get(SAFETY).isPresent();
  }
}
