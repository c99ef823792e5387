package dev.ashlar.block.command;

import dev.ashlar.cli.ErrorReport;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.snapshot.LockOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.TreeReply.Protection;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.inspection.FamilySpace;
import dev.ashlar.volume.inspection.VolumeDetails;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Gatherers;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The output of {@code volume list} and {@code volume info}. */
record VolumeReport(VolumeService volumes, Terminal terminal, boolean json) {
  /** A volume whose newest data is lost takes seconds to describe, so lookups overlap. */
  private static final int CONCURRENT_LOOKUPS = 32;

  private record Described(
      VolumeRef name, @Nullable VolumeInfo info, @Nullable AshlarException failure) {}

  private Described describe(VolumeRef name) {
    try {
      return new Described(name, volumes.info(name), null);
    } catch (AshlarException e) {
      return new Described(name, outline(name, e), e);
    }
  }

  private @Nullable VolumeInfo outline(VolumeRef name, AshlarException failure) {
    try {
      return failure.code() == ErrorCode.NOT_FOUND
          ? null
          : volumes.outline(name, String.valueOf(failure.getMessage())).orElse(null);
    } catch (AshlarException e) {
      return null; // the first failure is reported
    }
  }

  private void warn(String volume, AshlarException fault) {
    ErrorReport.print(
        terminal, json, "ashlar volume: " + volume + ": " + fault.getMessage(), fault);
  }

  /** Returns the exit code. An unreadable volume is reported without hiding the others. */
  int list(String prefix) throws AshlarException {
    int exit = ExitCode.GOOD;
    Map<VolumeRef, Protection> protections = volumes.protections();
    List<VolumeInfo> all = new ArrayList<>();
    Set<String> unreadable = new HashSet<>();
    List<Described> described =
        Stream.concat(
                volumes.names(prefix).stream().filter(name -> !name.isSnapshot()),
                protections.keySet().stream().map(VolumeRef::withoutSnapshot))
            .filter(name -> name.volume().startsWith(prefix))
            .distinct()
            .gather(Gatherers.mapConcurrent(CONCURRENT_LOOKUPS, this::describe))
            .toList();
    for (Described volume : described) {
      AshlarException failure = volume.failure();
      if (volume.info() != null) {
        all.add(volume.info());
      }
      if (failure != null && failure.code() != ErrorCode.NOT_FOUND) {
        unreadable.add(volume.name().toString());
        warn(volume.name().title() + " cannot be read", failure);
        exit = ExitCode.FAILED;
      }
    }
    for (VolumeInfo info : all) {
      if (info.damage() != null && !unreadable.contains(info.name())) {
        warn(info.name(), new AshlarException(ErrorCode.CORRUPT, info.damage()));
      }
    }
    var shares = volumes.shares();
    if (json) {
      terminal
          .out()
          .println(
              Json.pretty(
                  all.stream()
                      .map(info ->
                          toJson(info, SpaceFigures.of(info, shares), Set.of(), protections))
                      .toList()));
      return exit;
    }
    int width =
        all.stream().mapToInt(info -> info.name().length()).reduce("NAME".length(), Math::max);
    int countWidth =
        all.stream()
            .mapToInt(info -> snapshotCount(info, protections).length())
            .reduce("SNAPSHOTS".length(), Math::max);
    String row = "%-" + width + "s  %9s  %9s  %9s  %9s  %-10s  %" + countWidth + "s  %s%n";
    terminal
        .out()
        .printf(
            row, "NAME", "SIZE", "USED", "STORED", "SHARED", "POLICY", "SNAPSHOTS", "SERVED BY");
    Set<FamilySpace.Family> families = new LinkedHashSet<>();
    for (VolumeInfo info : all) {
      SpaceFigures space = SpaceFigures.of(info, shares);
      Optional.ofNullable(space.family()).ifPresent(families::add);
      boolean known = !unreadable.contains(info.name());
      terminal
          .out()
          .printf(
              row,
              info.name(),
              known ? Sizes.human(info.sizeBytes()) : "-",
              known ? Sizes.human(info.usedBytes()) : "-",
              known || space.family() != null ? Sizes.human(space.aloneBytes()) : "-",
              space.sharedText(),
              info.policy(),
              snapshotCount(info, protections),
              orDash(info.servedBy()));
    }
    families.forEach(
        family -> terminal.err().println("The " + SpaceFigures.describe(family) + "."));
    return exit;
  }

  private static String snapshotCount(VolumeInfo info, Map<VolumeRef, Protection> protections) {
    long locked =
        info.snapshots().stream()
            .map(snapshot -> protections.get(new VolumeRef(info.name(), snapshot.name())))
            .filter(protection -> LockOptions.lockedUntil(protection) != null)
            .count();
    return info.snapshots().size() + (locked == 0 ? "" : " (" + locked + " locked)");
  }

  /** Each snapshot also gets its lock and its holders. */
  private static Object toJson(
      VolumeInfo info,
      SpaceFigures space,
      Set<String> estimated,
      Map<VolumeRef, Protection> protections) {
    Map<String, @Nullable Object> fields = Json.fields(info);
    space.addTo(fields);
    fields.put(
        "snapshots",
        info.snapshots().stream()
            .map(snapshot ->
                with(
                    toJson(snapshot, estimated),
                    protections.get(new VolumeRef(info.name(), snapshot.name()))))
            .toList());
    return fields;
  }

  private static Map<String, @Nullable Object> toJson(
      VolumeInfo.Snapshot snapshot, Set<String> estimated) {
    Map<String, @Nullable Object> fields = Json.fields(snapshot);
    fields.put("freesBytesEstimated", estimated.contains(snapshot.name()));
    return fields;
  }

  private static Object with(
      Map<String, @Nullable Object> fields, @Nullable Protection protection) {
    fields.put("lockedUntil", LockOptions.lockedUntil(protection));
    fields.put("holders", LockOptions.holders(protection));
    return fields;
  }

  void info(VolumeRef name) throws AshlarException {
    VolumeDetails details = volumes.details(name);
    VolumeInfo info = details.info();
    Map<VolumeRef, Protection> protections = volumes.protections();
    SpaceFigures space =
        SpaceFigures.of(info, name.isSnapshot() ? Optional.empty() : volumes.shares());
    if (json) {
      terminal
          .out()
          .println(
              Json.pretty(
                  name.isSnapshot()
                      ? with(Json.fields(info), protections.get(name))
                      : toJson(info, space, details.estimated(), protections)));
      return;
    }
    line("Name:", info.name());
    line("Size:", Sizes.human(info.sizeBytes()) + " (" + info.sizeBytes() + " bytes)");
    line("Used:", Sizes.human(info.usedBytes()));
    line("Stored:", Sizes.human(space.aloneBytes()) + " before encoding");
    if (space.family() != null) {
      line("Shared:", "the " + SpaceFigures.describe(space.family()));
    }
    line("Policy:", info.policy());
    line(name.isSnapshot() ? "Created:" : "Modified:", info.modified());
    if (protections.containsKey(name)) {
      line("Protection:", LockOptions.describe(protections.get(name)));
    }
    if (info.damage() != null) {
      line("Damage:", terminal.printable(info.damage()));
    }
    line("Clients:", Integer.toString(info.clients().size()));
    info.clients().forEach(client -> line("", terminal.printable(describe(client))));
    if (!name.isSnapshot()) {
      line("Origin:", orDash(info.origin()));
      if (info.manager() != null) {
        line("Manager:", terminal.printable(info.manager()));
      }
      if (info.sharedWriting()) {
        line("Writing:", "shared between clients");
      }
      line("Served by:", orDash(info.servedBy()));
      info.fenced()
          .forEach(
              fence -> line("Fenced:", terminal.printable(fence.since() + "  " + fence.client())));
      line("Snapshots:", Integer.toString(info.snapshots().size()));
      for (VolumeInfo.Snapshot snapshot : info.snapshots()) {
        VolumeRef full = new VolumeRef(name.volume(), snapshot.name());
        line(
            "",
            snapshot.created()
                + "  "
                + terminal.printable(full.toString())
                + (snapshot.freesBytes() == null
                    ? ""
                    : "  (removing it frees "
                        + (details.estimated().contains(snapshot.name()) ? "an estimated " : "")
                        + Sizes.human(snapshot.freesBytes())
                        + ")")
                + ("  " + LockOptions.describe(protections.get(full))).stripTrailing());
      }
    }
  }

  private static String describe(VolumeInfo.Client client) {
    return client.address() == null
        ? "clients of " + client.gateway()
        : "%s  %s%s through %s"
            .formatted(
                client.connected(),
                client.address(),
                client.readOnly() ? ", read-only," : "",
                client.gateway());
  }

  private void line(String label, String value) {
    terminal.out().printf("%-11s %s%n", label, value);
  }

  private String orDash(@Nullable String text) {
    return text == null ? "-" : terminal.printable(text);
  }
}
