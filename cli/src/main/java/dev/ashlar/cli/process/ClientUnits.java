package dev.ashlar.cli.process;

import dev.ashlar.linux.Libc;
import dev.ashlar.linux.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;

/**
 * The systemd units of this host's mounts and mappings, as defined in {@code deploy/systemd}. They
 * stop in this order: other services and sessions, {@value #UNMOUNT}, the scopes of the mounts and
 * mappings, {@value #TARGET}, the servers.
 */
public final class ClientUnits {
  private static final String TARGET = "ashlar-clients.target";
  private static final String UNMOUNT = "ashlar-unmount.service";

  private ClientUnits() {}

  /**
   * Wraps a command so that it runs in a scope of its own, apart from the caller's session or
   * service. Returns it unchanged without root, systemd or the units.
   */
  static List<String> inScope(String kind, String subject, List<String> command)
      throws IOException {
    if (!prepareScope()) {
      return command;
    }
    List<String> wrapped =
        new ArrayList<>(List.of("systemd-run", "--quiet", "--scope", "--collect"));
    wrapped.add("--unit=ashlar-" + kind + "-" + UUID.randomUUID().toString().substring(0, 8));
    wrapped.add("--description=Ashlar " + kind + " " + subject);
    wrapped.addAll(command);
    return wrapped;
  }

  /** Returns whether a process that starts now gets a scope of its own. */
  public static boolean prepareScope() throws IOException {
    return isManaged() && !isShuttingDown() && startUnmountService();
  }

  /** A container may see the host's /run, but its process ids mean nothing to that systemd. */
  private static boolean isManaged() throws IOException {
    Path init = Path.of("/proc/1/comm");
    return Files.isDirectory(Path.of("/run/systemd/system"))
        && Libc.isRoot()
        && Files.readString(init).strip().equals("systemd");
  }

  /** It is ordered after mounts that may still be waiting for the cluster, but must not wait. */
  private static boolean startUnmountService() throws IOException {
    return systemctl("start", "--no-block", "--job-mode=ignore-dependencies", UNMOUNT).exitCode()
        == 0;
  }

  public static boolean isShuttingDown() throws IOException {
    return isManaged() && systemctl("is-system-running").output().equals("stopping");
  }

  /** Whether a unit other than {@value #UNMOUNT} is stopping right now. */
  public static boolean othersAreStopping() throws IOException {
    return jobs().stream().anyMatch(job -> job.endsWith(" stop running") && !job.contains(UNMOUNT));
  }

  /**
   * Cancels the pending stop, which makes {@code systemctl stop} fail, and starts again what has
   * stopped already. Returns false instead if a shutdown has begun.
   */
  public static boolean cancelStop() throws IOException {
    List<String> cancel = new ArrayList<>(List.of("cancel"));
    for (String job : jobs()) {
      if (job.contains(" shutdown.target start ")) {
        return false;
      }
      if (job.matches("\\d+ (ashlar-\\S+|\\S+\\.mount) stop waiting")) {
        cancel.add(job.substring(0, job.indexOf(' ')));
      }
    }
    if (cancel.size() > 1) { // without ids, it would cancel every job
      var _ = systemctl(cancel.toArray(String[]::new));
    }
    var _ = systemctl("start", "--no-block", TARGET);
    var _ = startUnmountService();
    return true;
  }

  /** Returns "ID UNIT TYPE STATE" for each job. */
  private static List<String> jobs() throws IOException {
    return systemctl("list-jobs", "--full", "--no-legend")
        .output()
        .lines()
        .map(line -> line.strip().replaceAll(" +", " "))
        .toList();
  }

  private static Programs.Result systemctl(String... arguments) throws IOException {
    List<String> command = new ArrayList<>(List.of("systemctl"));
    command.addAll(List.of(arguments));
    return Programs.run(command);
  }
}
