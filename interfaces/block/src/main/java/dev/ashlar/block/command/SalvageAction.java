package dev.ashlar.block.command;

import dev.ashlar.cli.Confirmation;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.UsageException;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.Damage;
import dev.ashlar.volume.engine.Salvage;
import java.io.IOException;
import java.io.PrintStream;
import java.util.Optional;

/** {@code volume salvage}: discards the lost data of a volume, and makes it writable again. */
final class SalvageAction {
  static final VolumeAction ACTION =
      VolumeAction.of(
          "salvage NAME",
          "after more disks were lost than the policy tolerates, give up the lost blocks and make the volume writable",
          SalvageAction::run,
          VolumeAction.flag("consistent", "also give up the writes that followed lost ones"),
          Confirmation.option());

  private SalvageAction() {}

  private static void run(VolumeCall call) throws UsageException, IOException {
    VolumeRef name = call.name(0);
    if (name.isSnapshot()) {
      throw new UsageException(
          "Snapshots never change; run "
              + ShellWords.command("ashlar volume clone %s NEW", name)
              + " and salvage the clone, or save the readable part with "
              + ShellWords.command("ashlar volume export --skip-errors %s FILE", name));
    }
    long identity = call.volumes().identity(name);
    Confirmation.require(
        call.invocation(),
        "This gives up the unreadable data of volume "
            + name
            + " for good, even if its disks return.");
    PrintStream out = call.terminal().out();
    Optional<String> journal;
    try (Progress progress = Progress.start("salvage", call.terminal(), true)) {
      progress.stage("reading the replicas of the journal");
      journal = call.volumes().salvageJournal(name, identity);
    }
    journal.ifPresent(outcome -> out.println(call.terminal().printable(outcome)));
    Optional<Salvage.Report> report;
    try (Progress progress = Progress.start("salvage", call.terminal(), true)) {
      report = call.volumes().salvage(name, identity, !call.has("consistent"), progress::bytes);
    }
    if (report.isEmpty() && journal.isEmpty()) {
      out.println("Volume " + name + " has lost nothing and was not changed");
      return;
    }
    if (report.isPresent()) {
      Damage damage = report.get().damage();
      if (damage != null) {
        out.println("Volume " + name + " was damaged. " + damage.describe(false));
      }
      LostRanges.print(report.get().lost(), out);
    }
    out.println("Volume " + name + " is writable again. Check its file system before you use it");
  }
}
