package dev.ashlar.volume.catalog;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import java.time.Duration;

/**
 * Waits until the job has moved the data of a log into its store, which normally takes a few
 * seconds.
 *
 * @param log that of a volume or a snapshot
 */
public record AbsorptionWait(Catalog catalog, long log) {
  /** The job may be busy with other volumes, or wait for a gateway that never answers. */
  private static final Duration PATIENCE = Duration.ofSeconds(10);

  private static final Duration MAX_WAIT = Duration.ofMinutes(1);

  /** For a caller that can do without. Returns whether the condition came true. */
  public boolean briefly(Calls.Call<Boolean, AshlarException> condition) throws AshlarException {
    return condition.run() || (catalog.isJobRunning() && until(condition, PATIENCE, MAX_WAIT));
  }

  /**
   * Gives up only when the store has stood still for long, so it outlasts a failover of the job.
   */
  public boolean patiently(Calls.Call<Boolean, AshlarException> condition) throws AshlarException {
    return condition.run() || until(condition, MAX_WAIT, Duration.ofHours(1));
  }

  private boolean until(
      Calls.Call<Boolean, AshlarException> condition, Duration patience, Duration limit)
      throws AshlarException {
    if (catalog.row(log).isEmpty()) {
      return false;
    }
    Deadline progress = new Deadline(catalog.world, patience);
    Deadline total = new Deadline(catalog.world, limit);
    while (!total.expired() && progress.pause()) {
      if (condition.run()) {
        return true;
      }
      var _ =
          progress.renewIfAdvanced(
              catalog.row(log).map(volume -> Long.toString(volume.storeVersion())).orElse(""));
    }
    return false;
  }
}
