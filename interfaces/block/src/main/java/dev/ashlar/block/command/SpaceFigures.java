package dev.ashlar.block.command;

import dev.ashlar.cli.Sizes;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.inspection.FamilySpace;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The space of a volume in {@code volume list} and {@code volume info}.
 *
 * @param aloneBytes all that is stored for it if {@code sharedBytes} is unknown
 * @param sharedBytes null if the credentials cannot see the volumes with which it shares data
 * @param family null unless it is known to have relatives
 */
record SpaceFigures(
    long aloneBytes, @Nullable Long sharedBytes, FamilySpace.@Nullable Family family) {
  static SpaceFigures of(VolumeInfo info, Optional<Map<String, FamilySpace.Share>> shares) {
    FamilySpace.Share share = shares.map(all -> all.get(info.name())).orElse(null);
    if (share != null) {
      return new SpaceFigures(share.aloneBytes(), share.family().sharedBytes(), share.family());
    }
    return new SpaceFigures(info.storedBytes(), shares.isPresent() ? 0L : null, null);
  }

  String sharedText() {
    return sharedBytes == null ? "-" : Sizes.human(sharedBytes);
  }

  static String describe(FamilySpace.Family family) {
    return "%d volumes of the family of %s share %s"
        .formatted(family.volumes(), family.name(), Sizes.human(family.sharedBytes()));
  }

  void addTo(Map<String, @Nullable Object> fields) {
    fields.put("aloneBytes", sharedBytes == null ? null : aloneBytes);
    fields.put("sharedBytes", sharedBytes);
    fields.put("family", family == null ? null : family.name());
  }
}
