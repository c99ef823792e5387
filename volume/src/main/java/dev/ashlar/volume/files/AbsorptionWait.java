package dev.ashlar.volume.files;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import java.time.Duration;

/**
 * Waits until the volume-cleaner job has moved the data of a volume's log into the volume's store,
 * which normally takes a few seconds.
 */
public record AbsorptionWait(VolumeDirectory directory, String volume) {
  public static final String JOB = "volume-cleaner";

  /** The job may be busy with other volumes, or wait for a gateway that never answers. */
  private static final Duration PATIENCE = Duration.ofSeconds(10);

  private static final Duration MAX_WAIT = Duration.ofMinutes(1);

  /** Returns whether the condition came true. It gives up when the volume's store stands still. */
  public boolean until(Calls.Call<Boolean, AshlarException> condition) throws AshlarException {
    if (condition.run()) {
      return true;
    }
    if (!isJobRunning()) {
      return false;
    }
    Deadline progress = new Deadline(directory.world(), PATIENCE);
    Deadline total = new Deadline(directory.world(), MAX_WAIT);
    while (!total.expired() && progress.pause()) {
      if (condition.run()) {
        return true;
      }
      var _ = progress.renewIfAdvanced(directory.progress(volume));
    }
    return false;
  }

  /** Limited credentials cannot tell. */
  private boolean isJobRunning() throws AshlarException {
    AshlarFileSystem fs = directory.fs();
    return Calls.orElse(
        () -> fs.admin().jobs().stream().anyMatch(job -> job.name().equals(JOB)),
        true,
        ErrorCode.PERMISSION);
  }
}
