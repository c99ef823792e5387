package dev.ashlar.block.command;

import dev.ashlar.cli.Json;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.snapshot.LockOptions;
import dev.ashlar.cli.snapshot.ScheduleChange;
import dev.ashlar.cli.snapshot.ScheduleOptions;
import dev.ashlar.cli.snapshot.SnapshotStreams;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.MapComparison;
import dev.ashlar.volume.inspection.VolumeDiff;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.replica.VolumeReplica;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.apache.commons.cli.Option;

/** The actions that schedule, compare, send and receive the snapshots of volumes. */
final class SnapshotActions {
  static final List<VolumeAction> ALL =
      List.of(
          VolumeAction.of(
              "schedule NAME...",
              "create or change the snapshot schedule of volumes",
              SnapshotActions::schedule,
              ScheduleOptions.options().toArray(Option[]::new)),
          VolumeAction.of(
              "diff NAME@OLD NAME@NEW",
              "list the byte ranges that differ between two snapshots",
              SnapshotActions::diff,
              VolumeCall.JSON),
          VolumeAction.of(
              "send NAME@SNAP",
              "write a snapshot, or its changes, to standard output",
              SnapshotActions::send,
              SnapshotStreams.sinceOption()),
          VolumeAction.of(
              "receive NAME",
              "create or update a detached volume from the output of 'volume send'",
              SnapshotActions::receive,
              SnapshotStreams.forceOption()));

  /**
   * @param zero whether the range is unallocated now
   */
  private record Range(long offset, long length, boolean zero) {}

  private SnapshotActions() {}

  static void create(VolumeCall call) throws UsageException, IOException {
    Duration lock = LockOptions.lock(call.invocation());
    List<VolumeRef> snapshots = new ArrayList<>();
    for (int i = 0; i < call.operandCount(); i++) {
      snapshots.add(call.snapshot(i));
    }
    call.volumes().snapshot(snapshots, lock);
    if (lock.isPositive()) {
      LockActions.printEnd(call);
    }
  }

  static void rollback(VolumeCall call) throws UsageException, IOException {
    VolumeRef snapshot = call.unambiguous(call.snapshot(0));
    if (call.has("discard")) {
      call.volumes().rollback(snapshot);
      return;
    }
    // Scripts that were written for earlier releases expect no output.
    call.volumes()
        .rollbackWithSafety(snapshot)
        .ifPresent(kept ->
            call.terminal()
                .err()
                .println(
                    "The state before is kept for three days, unless the cluster gets 95 % full; "
                        + ShellWords.command("ashlar volume rollback %s", kept)
                        + " returns to it."));
  }

  private static void schedule(VolumeCall call) throws UsageException, IOException {
    ScheduleChange change = ScheduleChange.of(call.invocation());
    List<VolumeRef> volumes = new ArrayList<>();
    for (int i = 0; i < call.operandCount(); i++) {
      volumes.add(call.volume(i));
      if (!change.ends()) {
        var _ = call.volumes().identity(volumes.getLast());
      }
    }
    for (VolumeRef volume : volumes) {
      schedule(call, change, volume);
    }
  }

  private static void schedule(VolumeCall call, ScheduleChange change, VolumeRef volume)
      throws UsageException, IOException {
    VolumeService volumes = call.volumes();
    if (change.ends()) {
      volumes.schedule(volume, Duration.ZERO, 0);
      return;
    }

    List<String> names =
        volumes.names().stream()
            .filter(name -> name.volume().equals(volume.volume()))
            .map(VolumeRef::snapshot)
            .toList();
    long directory = call.fs().resolve(VolumeFiles.DIRECTORY).attr().inode();
    call.terminal()
        .out()
        .println(
            (call.operandCount() > 1 ? volume.volume() + ": " : "")
                + change.apply(
                    call.fs(),
                    directory,
                    volume.volume(),
                    names,
                    volumes.protections(volume).keySet()));
  }

  private static void diff(VolumeCall call) throws UsageException, IOException {
    VolumeRef before = call.snapshot(0);
    VolumeRef after = call.name(1);
    PrintStream out = call.terminal().out();
    try (VolumeDiff diff = call.volumes().diff(before, after);
        Json.ArrayWriter json = call.has("json") ? new Json.ArrayWriter(out) : null) {
      for (long at = 0; at < diff.size(); ) {
        MapComparison.Run run = diff.run(at, diff.size() - at);
        if (run.changed() && json != null) {
          json.add(new Range(at, run.length(), !run.hasData()));
        } else if (run.changed()) {
          out.println(at + "\t" + run.length() + "\t" + (run.hasData() ? "data" : "zero"));
        }
        at += run.length();
      }
    }
  }

  private static void send(VolumeCall call) throws UsageException, IOException {
    VolumeRef snapshot = call.snapshot(0);
    SnapshotStreams.send(
        call.invocation(),
        snapshot.volume(),
        snapshot.snapshot(),
        notices -> new VolumeReplica(call.volumes(), snapshot.withoutSnapshot(), notices));
  }

  private static void receive(VolumeCall call) throws UsageException, IOException {
    VolumeRef name = call.volume(0);
    SnapshotStreams.receive(
        call.invocation(),
        name.volume(),
        notices -> new VolumeReplica(call.volumes(), name, notices));
  }
}
