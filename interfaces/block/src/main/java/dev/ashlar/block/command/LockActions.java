package dev.ashlar.block.command;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.snapshot.LockOptions;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.volume.catalog.VolumeRef;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/** The actions that lock, hold and release the snapshots of volumes. */
final class LockActions {
  static final List<VolumeAction> ALL =
      List.of(
          VolumeAction.of(
              "lock NAME@SNAP",
              "protect a snapshot from removal and changes; --for says how long",
              LockActions::lock,
              LockOptions.forOption()),
          VolumeAction.of(
              "hold NAME@SNAP HOLDER",
              "keep a snapshot until HOLDER is released",
              call -> call.volumes().hold(call.snapshot(0), call.operand(1), "")),
          VolumeAction.of(
              "release NAME@SNAP HOLDER", "release a hold on a snapshot", LockActions::release));

  private LockActions() {}

  private static void lock(VolumeCall call) throws UsageException, IOException {
    Duration term = LockOptions.term(call.invocation());
    call.volumes().lock(call.snapshot(0), term);
    printEnd(call);
  }

  static void printEnd(VolumeCall call) throws UsageException, IOException {
    VolumeRef name = call.snapshot(0);
    LockOptions.printEnd(
        call.invocation(), call.volumes().protections(name.withoutSnapshot()).get(name.snapshot()));
  }

  private static void release(VolumeCall call) throws UsageException, IOException {
    VolumeRef snapshot = call.snapshot(0);
    if (!call.volumes().release(snapshot, call.operand(1))) {
      throw new FailedException(
          snapshot
              + " is not held by '"
              + call.operand(1)
              + "': see "
              + ShellWords.command("ashlar volume info %s", snapshot.volume()));
    }
  }
}
