package dev.ashlar.master.health;

import dev.ashlar.master.placement.Ailment;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.table.DiskErrorRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.text.ShellWords;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Names the disks whose errors recur, and the hosts whose disks go bad together. */
public record ErrorChecks(Tables tables, Topology topology, ClusterView view, long nowMs) {
  public List<Problem> reasons() {
    List<Problem> reasons = new ArrayList<>();
    for (String server : topology.servers().keySet()) {
      List<Long> disks =
          topology.disksOf(server).stream()
              .filter(disk -> !topology.lifecycle().excluded(disk))
              .sorted()
              .toList();
      // The SSDs are often on another controller.
      List<Long> hardDisks = disks.stream().filter(disk -> !topology.isSsd(disk)).toList();
      Stream.of(disks, hardDisks)
          .filter(this::goBadTogether)
          .findFirst()
          .ifPresent(bad -> reasons.add(host(server, bad)));
      disks.stream()
          .filter(disk -> recent(disk).recur() && view.disk(disk).health() != Health.LOST)
          .forEach(disk -> reasons.add(disk(disk)));
    }
    return reasons;
  }

  private RecentErrors recent(long disk) {
    return RecentErrors.of(DiskErrorRow.of(tables, disk), nowMs);
  }

  /** Bad memory damages a block here and there, too few to accuse any one disk. */
  private boolean goBadTogether(List<Long> disks) {
    return disks.size() >= 2
        && (disks.stream().allMatch(this::isBad)
            || (disks.stream().allMatch(disk -> recent(disk).damagedBlocks() > 0)
                && disks.stream().mapToInt(disk -> recent(disk).episodes()).sum()
                    >= RecentErrors.MANY_EPISODES));
  }

  private boolean isBad(long disk) {
    return recent(disk).recur()
        || view.disk(disk).ailment() != Ailment.NONE
        || view.disk(disk).health() == Health.LOST;
  }

  private Problem host(String server, List<Long> disks) {
    return Problem.of(
            HealthCode.HOST_DISKS_FAILING,
            "All %d %s of %s have faults, so the host is a more likely cause than the drives"
                .formatted(
                    disks.size(),
                    disks.size() < topology.disksOf(server).size() ? "data disks in use" : "disks",
                    server),
            ("Before you replace a drive, check the memory, the controller, the cables and the power supply of %s, "
                    + "and its kernel's log. After the repair, run %s")
                .formatted(server, ShellWords.command("ashlar disk clear %s", server)))
        .about(server);
  }

  private Problem disk(long disk) {
    DiskErrorRow row = DiskErrorRow.of(tables, disk);
    RecentErrors recent = recent(disk);
    String message =
        "Disk %s keeps having errors: %s. The last was at %s"
            .formatted(
                topology.diskName(disk), counts(row), Instant.ofEpochSecond(row.lastMs() / 1000));
    if (recent.keepDamagingData() && view.disk(disk).health().readable()) {
      message += ". " + DiskChecks.treatment(topology, view, disk);
    }
    return Problem.of(
            HealthCode.DISK_ERRORS_RECUR,
            message,
            "%s. If you have removed another cause, such as a cable, run %s"
                .formatted(
                    DriveRemedy.replace(tables, disk),
                    ShellWords.command("ashlar disk clear %s", DiskName.id(disk))))
        .about(DiskName.id(disk))
        .counting(row.read().errors() + row.write().errors() + row.checksum().errors());
  }

  /** Returns text such as {@code 1 read, 0 write and 4 checksum errors}. */
  public static String counts(DiskErrorRow row) {
    return "%d read, %d write and %d checksum errors"
        .formatted(row.read().errors(), row.write().errors(), row.checksum().errors());
  }
}
