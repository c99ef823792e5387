package dev.ashlar.launcher.local;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Program;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.job.ProgressMeter;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.DiskHold;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Waits until a local cluster has a leader, all its servers, and a writable placement group. */
public final class Readiness {
  static final Duration STALL_LIMIT = Duration.ofSeconds(90);
  private static final Duration MASTER_DEADLINE = Duration.ofSeconds(2);
  private static final Duration POLL = Duration.ofMillis(150);

  private static final String HELD = "Disks are held back: ";

  /** A disk hold that only waits for other servers ends within this many polls. */
  private static final int MAX_HELD_POLLS = 30;

  private static final int MAX_STAGES = 100;

  private Readiness() {}

  /** Waits without showing the masters' progress. */
  public static String await(
      ClusterSettings settings, @Nullable Credentials credentials, Supplier<String> dead)
      throws IOException, InterruptedException {
    return await(settings, false, STALL_LIMIT, credentials, dead, _ -> {});
  }

  /**
   * @param leaderSuffices whether to wait for nothing but a leader
   * @param stallLimit how long the start may make no progress
   * @param dead describes a process that has exited, which ends the wait, or returns ""
   * @param progress receives the progress of masters that verify or restore their stores
   * @return the cluster's default policy
   */
  public static String await(
      ClusterSettings settings,
      boolean leaderSuffices,
      Duration stallLimit,
      @Nullable Credentials credentials,
      Supplier<String> dead,
      Consumer<String> progress)
      throws IOException, InterruptedException {
    long start = System.nanoTime();
    try (AshlarFileSystem fs =
            AshlarFileSystem.connect(
                ClientConfig.of(settings.masterAddresses()).withMasterDeadline(MASTER_DEADLINE),
                credentials);
        RpcClient masters = new RpcClient("readiness", Role.MASTER, credentials)) {
      await(
          RealWorld.INSTANCE,
          stallLimit,
          () -> poll(fs, settings, leaderSuffices, (System.nanoTime() - start) / 1_000_000),
          dead,
          () -> ProgressMeter.ask(RealWorld.INSTANCE, masters, settings.masterAddresses()),
          progress);
      // A master that has just started can miss the short deadline of a single call.
      return new Retry(RealWorld.INSTANCE, stallLimit).call(fs::statfs).policy();
    }
  }

  /** A start progresses while a master's work advances, or the cluster reaches a new stage. */
  static void await(
      World world,
      Duration stallLimit,
      Calls.Call<String, FailedException> obstacle,
      Supplier<String> dead,
      Supplier<String> mastersWork,
      Consumer<String> progress)
      throws FailedException, InterruptedException {
    Deadline deadline = new Deadline(world, stallLimit);
    Set<String> stages = new HashSet<>();
    int heldPolls = 0;
    for (String missing = obstacle.run(); !missing.isEmpty(); missing = obstacle.run()) {
      heldPolls = missing.startsWith(HELD) ? heldPolls + 1 : 0;
      if (heldPolls > MAX_HELD_POLLS) {
        throw new FailedException(missing);
      }
      String ended = dead.get();
      if (!ended.isEmpty()) {
        throw new FailedException(ended);
      }
      if (stages.size() < MAX_STAGES && stages.add(missing)) {
        deadline.renew();
      }
      String work = mastersWork.get();
      if (deadline.renewIfAdvanced(work)) {
        progress.accept(work);
      }
      if (deadline.expired()) {
        throw new FailedException(
            "The cluster is not ready, and has made no progress for "
                + stallLimit.toSeconds()
                + " s: "
                + missing
                + ". The logs are in the cluster's directory. On a slow machine, raise the --timeout of 'ashlar up'");
      }
      world.sleep(POLL.toNanos());
    }
  }

  private static String poll(
      AshlarFileSystem fs, ClusterSettings settings, boolean leaderSuffices, long elapsedMs)
      throws FailedException {
    try {
      ClusterStatus status = fs.admin().status();
      return leaderSuffices && status.answeredBy().equals(status.leader())
          ? ""
          : missing(status, settings, elapsedMs);
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.PERMISSION) {
        throw new FailedException(e.getMessage(), e);
      }
      return Program.explain(e);
    }
  }

  /**
   * Returns why the cluster is not ready, or an empty string if it is.
   *
   * @param elapsedMs the time since the servers were started; older heartbeats do not count
   */
  static String missing(ClusterStatus s, ClusterSettings settings, long elapsedMs) {
    if (s.leader().isEmpty()) {
      return "the masters have no leader";
    }
    if (!s.answeredBy().equals(s.leader())) {
      return "the leader, " + s.leader() + ", is not responding";
    }
    Set<String> absent = new TreeSet<>(settings.masterNames());
    s.masters().stream()
        .filter(m -> m.reachable() || m.leader())
        .forEach(m -> absent.remove(m.name()));
    if (!absent.isEmpty()) {
      return "no response from " + String.join(", ", absent);
    }
    absent.addAll(settings.serverNames());
    s.servers().stream()
        .filter(x -> x.state().equals("up") && x.silentMs() < elapsedMs)
        .forEach(x -> absent.remove(x.name()));
    if (!absent.isEmpty()) {
      return "no response from " + String.join(", ", absent);
    }
    List<String> held =
        s.disks().stream()
            .filter(d -> d.error().startsWith(DiskHold.PREFIX))
            .map(d -> "\n  " + d.path() + " is " + d.error())
            .toList();
    if (!held.isEmpty()) {
      return HELD + held.size() + String.join("", held);
    }
    int tolerated = Policy.parse(s.policy()).width() - Policy.parse(s.policy()).minimumBlocks();
    boolean writable = s.groups().stream().anyMatch(g -> g.missing() <= tolerated);
    return writable ? "" : "no placement group is writable";
  }
}
