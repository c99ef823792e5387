package dev.ashlar.volume.files;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.message.LogState;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.LogBase;
import java.util.Optional;

/**
 * The newest state in a volume's store on which its log can build, as the volume-cleaner job has
 * announced it.
 *
 * @param from the epoch that it replaces
 */
public record BaseNotice(LogBase base, Epoch from) {
  public static Optional<BaseNotice> of(LogState content) {
    return Optional.ofNullable(content.announced())
        .map(base -> new BaseNotice(LogBase.of(base), new Epoch(content.base().epoch())));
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
