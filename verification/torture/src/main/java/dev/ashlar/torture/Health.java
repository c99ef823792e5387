package dev.ashlar.torture;

import dev.ashlar.cli.Progress;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.fsck.ClusterFsck;
import dev.ashlar.cli.fsck.Fsck;
import dev.ashlar.cli.fsck.Problem;
import dev.ashlar.cli.status.WaitHealthyCommand;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.DiskHold;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** Waits for states of the cluster, as its status and fsck report them. Not thread-safe. */
final class Health {
  private static final Duration LIMIT = Duration.ofMinutes(5);
  private static final Duration QUIET = Duration.ofMinutes(1);

  /** The minimum number of fsck runs, however long each takes on a busy machine. */
  private static final int MIN_FSCK_RUNS = 5;

  private final AshlarFileSystem files;
  private final Terminal terminal;
  private final int disks;

  /**
   * @param disks the number of disks in the cluster
   */
  Health(AshlarFileSystem files, Terminal terminal, int disks) {
    this.files = files;
    this.terminal = terminal.unwatched();
    this.disks = disks;
  }

  /** Waits until all disks are up and every chunk has all its blocks. */
  void awaitFullRedundancy(Runnable check) {
    long start = System.nanoTime();
    List<String> last = new ArrayList<>();
    try {
      Await.until(
          "the cluster is fully redundant",
          LIMIT,
          () -> {
            check.run();
            long elapsedMs = (System.nanoTime() - start) / 1_000_000;
            ClusterStatus status = status();
            last.clear();
            last.add(WaitHealthyCommand.missing(status, elapsedMs));
            last.add(notServing(status));
            return last.stream().allMatch(String::isEmpty);
          });
    } catch (AssertionError e) {
      e.addSuppressed(new AssertionError(String.join("; ", last)));
      throw e;
    }
  }

  /** Waits until exactly these masters are members, and each has applied the earlier entries. */
  void awaitMasters(Set<String> names, Runnable check) {
    long[] decided = {-1};
    Await.until(
        "the masters are " + names + " and up to date",
        LIMIT,
        () -> {
          check.run();
          List<ClusterStatus.Master> masters = status().masters();
          if (decided[0] < 0) {
            decided[0] = masters.stream().mapToLong(ClusterStatus.Master::applied).max().orElse(0);
          }
          return masters.size() == names.size()
              && masters.stream()
                  .allMatch(m -> names.contains(m.name()) && m.applied() >= decided[0]);
        });
  }

  /** Whether all disks are up and every chunk has all its blocks, by the last heartbeats. */
  boolean isFullyRedundant() throws Exception {
    ClusterStatus status = status();
    return WaitHealthyCommand.missing(status, Long.MAX_VALUE).isEmpty()
        && notServing(status).isEmpty();
  }

  private String notServing(ClusterStatus status) {
    long up = status.disks().stream().filter(d -> d.state().equals("up")).count();
    return up >= disks ? "" : up + " of " + disks + " disks are up: " + status.disks();
  }

  /**
   * Waits until {@code fsck --verify} is clean. The cluster must repair damage by itself. The check
   * is repeated, also because concurrent writes may change a file under it.
   */
  void awaitClean(Runnable check) {
    List<Problem> problems = new ArrayList<>();
    try {
      Await.until(
          "fsck --verify is clean",
          LIMIT,
          MIN_FSCK_RUNS,
          () -> {
            check.run();
            problems.clear();
            problems.addAll(fsck());
            return problems.isEmpty();
          });
    } catch (AssertionError e) {
      e.addSuppressed(
          new AssertionError(String.join("\n", problems.stream().map(Problem::toString).toList())));
      throw e;
    }
  }

  /**
   * Runs {@code fsck --verify} and returns its problems: every loss, and a bounded number of
   * others.
   */
  List<Problem> fsck() throws Exception {
    try (ClusterFsck cluster = new ClusterFsck(files);
        Progress progress = Progress.start("fsck", terminal);
        Fsck fsck = new Fsck(cluster, progress, _ -> {})) {
      // The report reads its problems from the scratch space, which is closed with the Fsck.
      return List.copyOf(fsck.run("/", null, true).problems());
    }
  }

  /**
   * Waits until no two blocks of a chunk share a server; the cluster has enough servers for that.
   */
  void awaitSpread(Runnable check) {
    Await.until(
        "no group is crowded",
        LIMIT,
        () -> {
          check.run();
          clearRecurringErrors();
          ClusterStatus status = status();
          return !status.leader().isEmpty()
              && status.groups().stream().noneMatch(g -> g.chunks() > 0 && g.crowded() > 0);
        });
  }

  /** Resets the records of the disks that health names for past faults, as an operator would. */
  void clearRecurringErrors() throws Exception {
    for (HealthReason reason : files.admin().health().reasons()) {
      if (reason.code().equals("DISK_ERRORS_RECUR")) {
        for (ClusterStatus.Disk disk : status().disks()) {
          if (reason.message().contains(DiskName.id(disk.id()))) {
            var _ =
                files
                    .admin()
                    .administer(
                        new AdminRequest.ChangeDisk(
                            AdminRequest.DiskChange.CLEAR, DiskName.id(disk.id())));
          }
        }
      }
    }
  }

  /** Waits until the masters report at least {@code count} disks as not up. */
  void awaitDown(int count) {
    Await.until(
        count + " disks are down",
        QUIET,
        () ->
            status().disks().stream().filter(d -> d.state().equals("up")).count() <= disks - count);
  }

  /**
   * Waits until all disks are up and all possible rebuilds are complete. Lost chunks are allowed.
   */
  void awaitServing() {
    Await.until(
        "all servers are up and all possible rebuilds are complete",
        LIMIT,
        () -> {
          ClusterStatus s = status();
          return !s.leader().isEmpty()
              && notServing(s).isEmpty()
              && s.redundancy().degraded() == 0
              && s.redundancy().whole() + s.redundancy().lost() == s.redundancy().chunks();
        });
  }

  /** Accepts the paths of destroyed disks, as an operator would, until all disks are up. */
  void acceptBlankDisks() {
    long start = System.nanoTime();
    Await.until(
        "all blank disks are accepted",
        LIMIT,
        () -> {
          ClusterStatus s = status();
          for (ClusterStatus.Disk d : s.disks()) {
            if (d.error().startsWith(DiskHold.PREFIX)) {
              accept(d);
            }
          }
          return notServing(s).isEmpty()
              && s.servers().stream()
                  .allMatch(x -> x.silentMs() < (System.nanoTime() - start) / 1_000_000);
        });
  }

  private void accept(ClusterStatus.Disk disk) throws AshlarException {
    try {
      files
          .admin()
          .administer(
              new AdminRequest.ChangeDisk(
                  AdminRequest.DiskChange.ACCEPT, disk.server() + ":" + disk.path(), true));
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NOT_FOUND) { // else released since the status was read
        throw e;
      }
    }
  }

  ClusterStatus status() throws Exception {
    return files.admin().status();
  }
}
