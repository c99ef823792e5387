package dev.ashlar.host.setup.disks;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.Confirmation;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.HostDefaults;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.machine.Plan;
import dev.ashlar.host.setup.membership.Cluster;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.Inventory;
import java.io.IOException;
import java.nio.file.Path;

/**
 * {@code ashlar disk erase}, which overwrites a device that has left the cluster. The commands that
 * release a device leave its data, because that may still heal a loss.
 */
record DiskErasure(Host host) {
  /** A slow hard disk overwrites so much well within the timeout of a program. */
  private static final long STEP_BYTES = 4L << 30;

  /** The start of the device, whose label lets an interrupted run go on, is overwritten last. */
  private static final long LABEL_BYTES = 1 << 20;

  Action action() {
    return Action.of(
        "erase DEVICE",
        "overwrite a device of this host that has left the cluster, before the drive leaves your hands",
        this::erase,
        Confirmation.option(),
        CommandOptions.flag("force", "erase a device that the cluster of this host does not know"),
        Plan.DRY_RUN);
  }

  private void erase(Invocation in) throws UsageException, IOException, InterruptedException {
    if (!host.machine.isSuperuser()) {
      throw new FailedException("This command changes the host, so run it as root");
    }
    Path device = Path.of(in.operands().getFirst());
    Path point = Storage.mountPointOf(host, device);
    if (point == null) {
      throw new FailedException(
          device
              + " is no device that Ashlar has formatted: see 'lsblk --output NAME,LABEL,SERIAL'");
    }
    if (host.machine.isMounted(point)
        || Host.lines(host.fstab).stream()
            .anyMatch(line -> BootEntries.hasField(line, 1, point.toString()))) {
      throw new FailedException(
          "%s is in use at %s: replace or retire the disk first".formatted(device, point));
    }
    host.machine.requireUnused(device, LABEL_BYTES);
    boolean isRemoved = HostDefaults.read(host.etc) != null && checkWithCluster(in, device, point);
    if (!isRemoved && !in.has("force")) {
      throw new FailedException(
          "No cluster of this host has removed %s, so it may hold the only copy of some data: check 'ashlar health' in its cluster, and add --force"
              .formatted(device));
    }
    long size = Long.parseLong(host.output("blockdev", "--getsize64", device.toString()).strip());
    if (!in.has("dry-run")) {
      Confirmation.require(in, "This destroys all data on " + device + ".");
    }
    Plan plan = new Plan();
    plan.add(
        "Overwrite %s of %s with zeros".formatted(device, Sizes.human(size)),
        () -> {
          for (long at = LABEL_BYTES; at < size; at += STEP_BYTES) {
            long length = Math.min(STEP_BYTES, size - at);
            overwrite(device, point, at, length);
            long percent = 100 * (at + length) / size;
            if (percent > 100 * at / size) {
              in.terminal().out().println(percent + "% of " + device + " overwritten");
            }
          }
          overwrite(device, point, 0, LABEL_BYTES);
        });
    plan.execute(in);
  }

  /**
   * Refuses a device that the cluster of this host may still need.
   *
   * @return whether that cluster knows the device at all
   */
  private boolean checkWithCluster(Invocation in, Path device, Path point) throws IOException {
    boolean isKnown = false;
    try (Cluster cluster = Cluster.open(host, in.terminal())) {
      for (Inventory.Server server : cluster.servers()) {
        for (Inventory.Disk disk : cluster.disksOf(server.name())) {
          isKnown |= disk.path().equals(point.toString());
          if (disk.path().equals(point.toString()) && !disk.mode().equals("removed")) {
            throw new FailedException(
                "%s is still the disk %s of %s: replace or retire the disk first"
                    .formatted(device, disk.id(), server.name()));
          }
        }
      }
      ClusterStatus.Redundancy data = cluster.status().redundancy();
      if (data.lost() + data.away() + data.degraded() > 0) {
        throw new FailedException(
            "Some data lacks its redundancy, and %s may have a copy: see 'ashlar health', and erase it later"
                .formatted(device));
      }
    }
    return isKnown;
  }

  /** The name of a device may pass to another drive while the command runs or pauses. */
  private void overwrite(Path device, Path point, long offset, long length) throws IOException {
    if (!point.equals(Storage.mountPointOf(host, device))) {
      throw new FailedException(device + " is another disk now: see 'lsblk'");
    }
    // Without --force, it opens the device exclusively, and so refuses one that is mounted.
    host.run(
        "blkdiscard", "--zeroout", "--offset=" + offset, "--length=" + length, device.toString());
  }
}
