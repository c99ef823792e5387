package dev.ashlar.maintenance;

import dev.ashlar.protocol.RealWorld;
import dev.ashlar.s3.expiry.LifecycleJob;
import dev.ashlar.volume.catalog.Catalog;

/** The jobs of a master's maintenance process. */
public final class Maintenance {
  private Maintenance() {}

  public static Worker start(Worker.Settings settings) {

    Worker worker = new Worker(settings);
    worker.runOnPrimary(
        "compactor",
        (files, proceed) ->
            new BackgroundCompaction(
                files,
                proceed,
                () -> worker.assignment().compactionRequests(),
                settings.compactEvery()));
    worker.runOnVolumes(
        Catalog.JOB, (files, _) -> new BackgroundReclamation(files, worker::volumes));

    worker.runOnPrimary(
        "snapshot-schedule",
        (files, _) ->
            new ScheduledSnapshots(
                () -> worker.assignment().hasSchedules(), files, RealWorld.INSTANCE));
    worker.runOnPrimary(
        "lifecycle",
        (files, _) -> new LifecycleJob(files, System::nanoTime, files.admin()::trustedTime));
    worker.runOnPrimary(
        "default-policy",
        (files, proceed) -> new DefaultPolicyFollower(files, proceed, System::nanoTime));
    worker.runEverywhere(
        "re-encoder",
        BackgroundReencoding.MEMORY_BYTES,
        (files, _) -> new BackgroundReencoding(files, worker::assignment));
    return worker;
  }
}
