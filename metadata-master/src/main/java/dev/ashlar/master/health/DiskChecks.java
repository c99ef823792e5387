package dev.ashlar.master.health;

import dev.ashlar.master.placement.Ailment;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Slowness;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.table.Lifecycle.DiskMode;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.internal.disk.DiskCondition;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.text.ShellWords;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.LongFunction;

/**
 * Names the disks that have an {@link Ailment}, or were drained for one.
 *
 * @param replacement gives the {@link DriveRemedy} of a disk
 */
public record DiskChecks(
    Topology topology,
    ClusterView view,
    LongFunction<DiskCondition> conditions,
    LongFunction<Slowness> slowness,
    LongFunction<String> replacement) {
  public List<Problem> reasons() {
    return topology.disks().keySet().stream()
        .filter(disk -> view.disk(disk).ailment() != Ailment.NONE || isEvacuated(disk))
        .flatMap(disk -> reason(disk).stream())
        .toList();
  }

  private Optional<Problem> reason(long disk) {
    DiskCondition c = conditions.apply(disk);
    String check = "Check the kernel's log on " + topology.host(disk) + ", and the cable. ";
    String replace = replacement.apply(disk);
    String orReplace = Character.toLowerCase(replace.charAt(0)) + replace.substring(1);
    return switch (view.disk(disk).ailment()) {
      case HUNG ->
          warn(
              topology.isSsd(disk) ? HealthCode.SSD_UNRESPONSIVE : HealthCode.DISK_UNRESPONSIVE,
              disk,
              "has not responded for %d s. Its data is not lost, and is used again when it answers"
                  .formatted(c.stalledMs() / 1000),
              check + "If it does not come back, " + orReplace);
      case SLOW ->
          warn(
              HealthCode.DISK_SLOW,
              disk,
              describe(c, slowness.apply(disk)) + ". " + treatment(disk),
              check + "If no other program keeps it busy, " + orReplace);
      case ERRORS ->
          warn(
              HealthCode.DISK_ERRORS,
              disk,
              "has returned %d I/O errors in five minutes. %s"
                  .formatted(c.recentErrors(), treatment(disk)),
              check + replace);
      case READ_ONLY ->
          warn(
              HealthCode.DISK_READ_ONLY,
              disk,
              "cannot be written, and serves only reads. " + treatment(disk),
              check
                  + "It is used again once its file system is writable, which may need fsck and a reboot. Otherwise "
                  + orReplace);
      // ErrorChecks names a damaging disk.
      case NONE, DAMAGING ->
          isEvacuated(disk) && view.disk(disk).health().readable()
              ? warn(
                  HealthCode.DISK_EVACUATED,
                  disk,
                  "was slow, faulty or read-only for too long. " + treatment(disk),
                  "%s. If you have removed the cause, run %s"
                      .formatted(
                          replace, ShellWords.command("ashlar disk resume %s", DiskName.id(disk))))
              : Optional.empty();
    };
  }

  private static String describe(DiskCondition c, Slowness slow) {
    long micros = Math.max(c.readMicros(), c.writeMicros());
    if (slow.hangs() > 0) {
      return "has stopped responding for a while " + slow.hangs() + " times in a row";
    }
    return "%s a request now takes %s, and on its peers %s"
        .formatted(
            micros > 2 * slow.peerMicros() ? "is slow:" : "was slow a moment ago, and may recover:",
            millis(micros),
            millis(slow.peerMicros()));
  }

  private boolean isEvacuated(long disk) {
    return topology.lifecycle().disk(disk).mode() == DiskMode.EVACUATING;
  }

  private String treatment(long disk) {
    return treatment(topology, view, disk);
  }

  static String treatment(Topology topology, ClusterView view, long disk) {
    if (topology.lifecycle().draining(disk)) {
      return topology.blocksByDisk().getOrDefault(disk, 0L) == 0
          ? "It is drained"
          : "It is being drained";
    }
    return view.disk(disk).health() == Health.UP
        ? "It still gets new data, because too few other disks can take it"
        : "It gets no new data";
  }

  private static String millis(long micros) {
    return String.format(Locale.ROOT, micros < 10_000 ? "%.1f ms" : "%.0f ms", micros / 1e3);
  }

  private Optional<Problem> warn(HealthCode code, long disk, String problem, String remedy) {
    return Optional.of(
        Problem.of(code, "Disk " + topology.diskName(disk) + " " + problem, remedy)
            .about(DiskName.id(disk)));
  }
}
