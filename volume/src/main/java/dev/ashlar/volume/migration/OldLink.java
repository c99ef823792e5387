package dev.ashlar.volume.migration;

import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.internal.volume.ReservedNames;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeReply;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A hard link through which a volume of release 0.7.0 reaches a file of its store. Its name is
 * {@code VOLUME@.KIND-STORE-NUMBER}, with hexadecimal numbers.
 */
public record OldLink(String name, String volume, VolumeReply.StoreFile target) {
  private static final Pattern SUFFIX =
      Pattern.compile("(index|data|log)-([1-9a-f][0-9a-f]{0,14})-([0-9a-f]{1,15})");

  /** What the names of a volume's links begin with. */
  public static String prefix(String volume) {
    return ReservedNames.of(volume, "");
  }

  public static Optional<OldLink> of(MasterReply.Entry entry) {
    Matcher suffix =
        SUFFIX.matcher(
            ReservedNames.matches(entry.name()) ? ReservedNames.suffixOf(entry.name()) : "");
    if (!suffix.matches() || entry.attr().nodeType() != NodeType.FILE) {
      return Optional.empty();
    }
    StoreFileRow.Kind kind =
        switch (suffix.group(1)) {
          case "index" -> StoreFileRow.Kind.INDEX;
          case "data" -> StoreFileRow.Kind.LANE;
          default -> StoreFileRow.Kind.LOG;
        };
    StoreFileRow row =
        new StoreFileRow(
            entry.attr().inode(),
            Long.parseLong(suffix.group(2), 16),
            kind,
            Long.parseLong(suffix.group(3), 16),
            0,
            "");
    return Optional.of(
        new OldLink(
            entry.name(),
            ReservedNames.volumeOf(entry.name()),
            new VolumeReply.StoreFile(row, entry.attr())));
  }
}
