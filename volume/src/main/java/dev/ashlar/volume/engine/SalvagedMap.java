package dev.ashlar.volume.engine;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.map.Extent;
import org.jspecify.annotations.Nullable;

/**
 * The block map of a damaged log, with all readable writes, as {@code export --skip-errors} sees
 * it.
 */
public final class SalvagedMap {
  private final DamagedLog log;
  private final VolumeState state;
  private final @Nullable Damage damage;

  public SalvagedMap(DamagedLog log, VolumeConfig config) throws AshlarException {
    this.log = log;
    FallbackRecovery.Result consistent = FallbackRecovery.recover(log, config, false);
    damage = consistent.isDamaged() ? consistent.damage() : null;
    state =
        consistent.damage().droppedBytes() == 0
            ? consistent.state()
            : FallbackRecovery.recover(log, config, true).state();
  }

  /** How ordinary readers see the volume; null if they get its last acknowledged state. */
  public @Nullable Damage damage() {
    return damage;
  }

  /** The size of the volume in bytes. */
  public long size() throws AshlarException {
    return state.locked(state.tail::volumeBytes);
  }

  /** The extent of at most {@code wanted} blocks that begins with a block. */
  public Extent lookup(long block, long wanted) throws AshlarException {
    return state.lookup(block, wanted);
  }

  /** Whether a mapped extent was freed by a part of the log that is lost. */
  public boolean isPunched(Extent extent) {
    return log.isPunched(extent.position());
  }
}
