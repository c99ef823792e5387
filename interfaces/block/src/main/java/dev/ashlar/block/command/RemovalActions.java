package dev.ashlar.block.command;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.KeptVolume;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.io.PrintStream;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import org.apache.commons.cli.Option;

/** The actions that remove volumes, list the removed ones, and bring them back. */
final class RemovalActions {
  private static final Option ID =
      VolumeAction.option("id", "ID", "select a removed volume; see 'volume list --removed'");

  static final VolumeAction REMOVE =
      VolumeAction.of(
          "rm NAME[@SNAP]",
          "remove a snapshot, or a detached volume, which is kept for three days",
          RemovalActions::remove,
          VolumeAction.flag("with-snapshots", "remove the volume's snapshots too"),
          VolumeAction.flag(
              "discard",
              "free the space now, with no way back; also for a volume that was removed before"),
          ID,
          VolumeAction.option(
              "manager", "MANAGER", "fail unless the volume is assigned to this program"));

  static final VolumeAction UNDELETE =
      VolumeAction.of(
          "undelete NAME [NEW]",
          "bring a removed volume back with its snapshots, under its old name or a new one",
          RemovalActions::undelete,
          ID);

  /** A removed volume in the JSON output. The times are in ISO 8601. */
  public record Row(
      String name,
      String id,
      String removed,
      String expires,
      long sizeBytes,
      long usedBytes,
      int snapshots) {}

  private RemovalActions() {}

  private static void remove(VolumeCall call) throws UsageException, IOException {
    boolean withSnapshots = call.has("with-snapshots");
    VolumeRef name =
        withSnapshots || call.has("id") || call.has("manager") ? call.volume(0) : call.name(0);
    if (call.has("id") && !call.has("discard")) {
      throw new UsageException(
          "--id selects a volume that is removed already; to free its space, add --discard");
    }
    VolumeService volumes = call.volumes();
    if (name.isSnapshot()) {
      volumes.remove(name);
      return;
    }
    if (call.has("id")
        || (call.has("discard") && !call.has("manager") && isOnlyKept(volumes, name))) {
      volumes.kept().discard(select(call, name));
      return;
    }
    long identity = volumes.identity(name);
    if (call.has("manager")) {
      volumes.settings().requireManager(name, identity, call.invocation().text("manager", ""));
    }
    if (!call.has("discard")) {
      announce(call, volumes.kept().remove(name, identity, withSnapshots));
    } else if (withSnapshots) {
      volumes.removeWithSnapshots(name, identity);
    } else {
      volumes.remove(name, identity);
    }
  }

  private static boolean isOnlyKept(VolumeService volumes, VolumeRef name) throws AshlarException {
    return volumes.kept().list().stream().anyMatch(kept -> kept.name().equals(name.volume()))
        && !volumes.names(name.volume()).contains(name);
  }

  /** Scripts that were written for earlier releases expect nothing on standard output. */
  private static void announce(VolumeCall call, KeptVolume kept) {
    call.terminal()
        .err()
        .println(
            "The volume is kept for three days, unless the cluster gets 95 % full; "
                + ShellWords.command("ashlar volume undelete %s --id %s", kept.name(), kept.id())
                + " brings it back, and --discard frees its space.");
  }

  private static void undelete(VolumeCall call) throws UsageException, IOException {
    VolumeRef name = call.volume(0);
    VolumeRef target = call.operandCount() > 1 ? call.volume(1) : name;
    KeptVolume kept = select(call, name);
    if (call.volumes().names(target.volume()).contains(target)) {
      throw new AshlarException(
          ErrorCode.EXISTS,
          "Another volume is named %s; give a new name, as in %s"
              .formatted(
                  target,
                  ShellWords.command(
                      "ashlar volume undelete %s NEW --id %s", kept.name(), kept.id())));
    }
    call.volumes().kept().undelete(kept, target);
  }

  /** Fails unless the name, with the option --id, selects exactly one removed volume. */
  private static KeptVolume select(VolumeCall call, VolumeRef name)
      throws UsageException, IOException {
    String id = call.invocation().text("id", "");
    List<KeptVolume> found =
        call.volumes().kept().list().stream()
            .filter(kept -> kept.name().equals(name.volume()))
            .filter(kept -> !call.has("id") || kept.id().equals(id))
            .toList();
    if (found.isEmpty()) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND,
          "No removed volume "
              + name
              + (call.has("id") ? " with this ID" : "")
              + " is kept; see 'ashlar volume list --removed'");
    }
    if (found.size() > 1) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "%d removed volumes were named %s; select one from 'ashlar volume list --removed' with --id"
              .formatted(found.size(), name));
    }
    return found.getFirst();
  }

  /** Returns the exit code of {@code volume list --removed}. */
  static int list(VolumeCall call) throws UsageException, IOException {
    VolumeService volumes = call.volumes();
    List<Row> rows = new ArrayList<>();
    for (KeptVolume kept : volumes.kept().list()) {
      if (kept.name().startsWith(call.invocation().text("prefix", ""))) {
        VolumeInfo info =
            Calls.orNull(
                () -> volumes.info(kept.storedAs()), ErrorCode.NOT_FOUND, ErrorCode.CORRUPT);
        rows.add(
            new Row(
                kept.name(),
                kept.id(),
                kept.removed().truncatedTo(ChronoUnit.SECONDS).toString(),
                kept.expires().truncatedTo(ChronoUnit.SECONDS).toString(),
                info == null ? 0 : info.sizeBytes(),
                info == null ? 0 : info.usedBytes(),
                info == null ? 0 : info.snapshots().size()));
      }
    }
    PrintStream out = call.terminal().out();
    if (call.has("json")) {
      out.println(Json.pretty(rows));
      return ExitCode.GOOD;
    }
    int width =
        rows.stream().mapToInt(row -> row.name().length()).reduce("NAME".length(), Math::max);
    String format = "%-" + width + "s  %-12s  %9s  %9s  %9s  %-20s  %s%n";
    out.printf(format, "NAME", "ID", "SIZE", "USED", "SNAPSHOTS", "REMOVED", "KEPT UNTIL");
    for (Row row : rows) {
      out.printf(
          format,
          row.name(),
          row.id(),
          Sizes.human(row.sizeBytes()),
          Sizes.human(row.usedBytes()),
          row.snapshots(),
          row.removed(),
          row.expires());
    }
    return ExitCode.GOOD;
  }
}
