package dev.ashlar.cli.status;

import dev.ashlar.cli.Durations;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.output.TextTable;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MonitorReply;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The text output of {@code ashlar status}. */
public record StatusPage(
    ClusterStatus s, HealthView health, MonitorReply.Processes processes, PrintStream out) {
  public static final List<String> MASTER_COLUMNS =
      List.of("master", "client address", "raft address", "role", "log position");

  void print(boolean groups) {
    out.printf("cluster %x, policy %s: %s%n", s.cluster(), s.policy(), health.headline());
    health.print(out);
    masters();
    if (!s.answeredBy().equals(s.leader())) {
      return;
    }
    servers();
    clients();
    groups(groups);
    redundancy();
    rebuild();
    out.printf(
        "files       %s, %d %s, %s%n",
        Plural.of(s.files(), "file"),
        s.directories(),
        s.directories() == 1 ? "directory" : "directories",
        Sizes.human(s.dataBytes()));
  }

  private void masters() {
    out.println();
    table(
        append(MASTER_COLUMNS, "release"),
        s.masters().stream()
            .map(master -> append(row(s, master), release(true, master.name())))
            .toList());
  }

  private static List<String> append(List<String> row, String cell) {
    return Stream.concat(row.stream(), Stream.of(cell)).toList();
  }

  private String release(boolean master, String name) {
    return Objects.requireNonNullElse(processes.release(master, name), "-");
  }

  private void clients() {
    if (!processes.clients().isEmpty()) {
      out.println();
      table(
          List.of("client", "host", "pid", "release", "serves"),
          processes.clients().stream()
              .map(c ->
                  Stream.of(c.kind(), c.host(), "" + c.pid(), c.release(), c.detail())
                      .map(Terminal::harmless)
                      .toList())
              .toList());
    }
  }

  public static List<String> row(ClusterStatus status, ClusterStatus.Master m) {
    return List.of(
        m.name(),
        m.clientAddress(),
        m.raftAddress(),
        m.leader() ? "leader, term " + status.term() : m.reachable() ? "follower" : "unreachable",
        m.applied() < 0 ? "-" : "" + m.applied());
  }

  private void servers() {
    out.println();
    List<List<String>> rows = new ArrayList<>();
    for (ClusterStatus.Server server : sorted(s.servers())) {
      List<ClusterStatus.Disk> disks =
          s.disks().stream().filter(d -> d.server().equals(server.name())).toList();
      String state =
          server.state().equals("up") || server.state().equals("unreachable")
              ? server.state()
              : server.state()
                  + ", no heartbeat for at least "
                  + Durations.human(Duration.ofMillis(server.silentMs()));
      if (disks.isEmpty()) {
        rows.add(
            List.of(
                server.name(),
                server.address(),
                server.domain(),
                state,
                release(false, server.name()),
                "-",
                "",
                "",
                "",
                "",
                ""));
      }
      boolean first = true;
      for (ClusterStatus.Disk d : disks) {
        rows.add(
            List.of(
                first ? server.name() : "",
                first ? server.address() : "",
                first ? server.domain() : "",
                first ? state : "",
                first ? release(false, server.name()) : "",
                DiskName.id(d.id()),
                d.state() + (d.error().isEmpty() ? "" : ": " + Terminal.harmless(d.error())),
                Sizes.human(d.usedBytes()),
                Sizes.human(d.freeBytes()),
                d.blocks() + "",
                Terminal.harmless(d.path())));
        first = false;
      }
    }
    table(
        List.of(
            "server",
            "address",
            "domain",
            "state",
            "release",
            "disk",
            "disk state",
            "used",
            "free",
            "blocks",
            "path"),
        rows);
  }

  /** Sorts by name in natural order: server-2 before server-10. */
  private static List<ClusterStatus.Server> sorted(List<ClusterStatus.Server> servers) {
    Comparator<ClusterStatus.Server> byStem =
        Comparator.comparing(x -> x.name().replaceAll("\\d+$", ""));
    return servers.stream()
        .sorted(
            byStem
                .thenComparingInt(x -> x.name().length())
                .thenComparing(ClusterStatus.Server::name))
        .toList();
  }

  private void groups(boolean each) {
    out.println();
    long degraded = s.groups().stream().filter(g -> g.missing() > 0).count();

    out.println(
        "groups      "
            + s.groups().size()
            + " placement groups, "
            + (degraded == 0 ? "all complete" : degraded + " with disks missing"));
    if (each) {
      List<List<String>> rows = new ArrayList<>();
      for (ClusterStatus.Group g : s.groups()) {
        rows.add(
            List.of(
                "" + g.id(),
                g.policy(),
                "" + g.epoch(),
                "" + g.missing(),
                "" + g.crowded(),
                "" + g.chunks(),
                ids(g.disks()),
                ids(g.replacements())));
      }
      table(
          List.of(
              "group",
              "policy",
              "epoch",
              "missing",
              "sharing a domain",
              "chunks",
              "disks",
              "replacements"),
          rows);
      out.println();
    }
  }

  private static String ids(long[] disks) {
    return Arrays.stream(disks)
        .mapToObj(d -> d == 0 ? "-" : DiskName.id(d))
        .collect(Collectors.joining(" "));
  }

  void redundancy() {
    ClusterStatus.Redundancy r = s.redundancy();
    long unexamined = r.unexamined();
    out.printf(
        "redundancy  %s: %d fully redundant, %d degraded (%d critical), %d unavailable, %d lost%s; %s missing%n",
        Plural.of(r.chunks(), "chunk"),
        r.whole(),
        r.degraded(),
        r.critical(),
        r.away(),
        r.lost(),
        unexamined > 0 ? ", " + unexamined + " not examined yet" : "",
        Plural.of(r.missingBlocks(), "block"));
    r.lostFiles().forEach(f -> out.println("  lost: " + Terminal.harmless(f)));
    if (r.lost() > 0 && r.lostFiles().size() >= 100) {
      out.println("  'ashlar fsck' lists all lost files");
    }
  }

  void rebuild() {
    ClusterStatus.Rebuild b = s.rebuild();
    if (!b.active() && b.pendingBlocks() == 0 && b.runningBlocks() == 0) {
      out.println(
          "rebuild     "
              + (s.redundancy().unexamined() > 0
                  ? "not known until all chunks are examined"
                  : "nothing to do")
              + (b.doneBlocks() == 0
                  ? ""
                  : " ("
                      + Plural.of(b.doneBlocks(), "block")
                      + ", "
                      + Sizes.human(b.doneBytes())
                      + " rebuilt so far)"));
    } else {
      out.println(
          "rebuild     "
              + Plural.of(b.pendingBlocks(), "block")
              + " ("
              + Sizes.human(b.pendingBytes())
              + ") to do, "
              + b.runningBlocks()
              + " running, "
              + b.doneBlocks()
              + " done; "
              + Sizes.rate(b.bytesPerSecond())
              + ", "
              + (b.etaMs() < 0
                  ? "time left unknown" + (b.runningBlocks() == 0 ? "; see 'ashlar health'" : "")
                  : Durations.human(Duration.ofMillis(b.etaMs())) + " left"));
    }
    if (b.pendingDeletions() > 0) {
      out.println(
          "deletions   "
              + b.pendingDeletions()
              + " deleted chunks are waiting to be removed from the disks");
    }
  }

  private void table(List<String> head, List<List<String>> rows) {
    TextTable.print(out, head, rows);
  }
}
