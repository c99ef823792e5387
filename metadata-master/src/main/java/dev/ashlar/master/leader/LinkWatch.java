package dev.ashlar.master.leader;

import dev.ashlar.master.health.BlockedPorts;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MonitorReply.Link;
import dev.ashlar.protocol.message.MonitorReply.Links;
import dev.ashlar.protocol.message.MonitorRequest;
import dev.ashlar.protocol.rpc.RpcSender;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a master's {@link LinkSurvey}s. Raft needs only the leader's outgoing connections, so it
 * keeps a leader that nobody can connect to. The leader therefore compares its links with those of
 * the followers, tells health about blocked ports, and hands over to a better connected master. One
 * thread runs the rounds.
 */
final class LinkWatch {
  static final Duration INTERVAL = Duration.ofSeconds(5);

  /** Short enough for a master without a leader to be heard in each round of the leader. */
  private static final Duration LEADERLESS_INTERVAL = Duration.ofSeconds(2);

  /** The followers survey in every round while a link fails, and otherwise in one of so many. */
  private static final int QUIET_ROUNDS = 6;

  private static final Duration FOLLOWER_TIMEOUT = LinkSurvey.TIMEOUT.plusSeconds(1);
  private static final Logger LOG = LoggerFactory.getLogger(LinkWatch.class);

  private final Metadata metadata;
  private final LinkSurvey survey;
  private final RpcSender toMasters;
  private final Supplier<@Nullable Leader> leaders;
  private final SuccessorChoice choice = new SuccessorChoice();
  private BlockedPorts blocked = BlockedPorts.NONE;
  private long term = -1;
  private int roundsToSkip;

  LinkWatch(
      Metadata metadata,
      LinkSurvey survey,
      RpcSender toMasters,
      Supplier<@Nullable Leader> leaders) {
    this.metadata = metadata;
    this.survey = survey;
    this.toMasters = toMasters;
    this.leaders = leaders;
  }

  /** Returns the pause before the next round. */
  Duration round() throws InterruptedException {
    long startNs = metadata.world().nanoTime();
    Leader leader = leaders.get();
    if (leader == null && !metadata.replicator().leader().isEmpty()) {
      return LEADERLESS_INTERVAL;
    }
    if (leader == null) {
      var _ = survey.run(); // shows a leader that cannot connect to this master that it runs
      return LEADERLESS_INTERVAL;
    }
    lead(leader);
    return Duration.ofNanos(
        Math.max(0, INTERVAL.toNanos() - (metadata.world().nanoTime() - startNs)));
  }

  private void lead(Leader leader) throws InterruptedException {
    if (term != leader.term()) {
      term = leader.term();
      choice.beginTerm();
      blocked = BlockedPorts.NONE;
      roundsToSkip = 0;
      var _ = survey.takeCallers();
    }
    Map<String, String> others = survey.otherMasters();
    Set<BlockedPorts.Peer> silent = silentPeers(leader, others.keySet());
    List<CompletableFuture<Links>> asked =
        roundsToSkip-- > 0 && silent.isEmpty()
            ? List.of()
            : others.values().stream().map(this::askForSurvey).toList();
    Links own = await(survey.run());
    List<Links> followers = new ArrayList<>();
    for (CompletableFuture<Links> answer : asked) {
      Optional.ofNullable(await(answer)).ifPresent(followers::add);
    }
    if (own == null || !leader.equals(leaders.get())) {
      return;
    }
    List<Links> all = Stream.concat(Stream.of(own), followers.stream()).toList();
    if (!all.stream().flatMap(links -> links.all().stream()).allMatch(Link::works)) {
      roundsToSkip = 0;
    } else if (!asked.isEmpty()) {
      roundsToSkip = QUIET_ROUNDS - 1;
    }
    Set<BlockedPorts.Peer> running = new HashSet<>();
    List<String> voting = metadata.replicator().reachable();
    Stream.concat(voting.stream(), survey.takeCallers().stream())
        .forEach(name -> running.add(new BlockedPorts.Peer(true, name)));
    ClusterStatusBuilder.servers(metadata.topology(), leader.liveness()).stream()
        .filter(server -> !isSilent(server) && server.silentMs() < LinkSurvey.TIMEOUT.toMillis())
        .forEach(server -> running.add(new BlockedPorts.Peer(false, server.name())));
    blocked = blocked.next(all, running, silent);
    leader.health().explainWith(blocked);

    followers.removeIf(follower -> !voting.contains(follower.master()));
    choice
        .observe(own, followers, metadata.world().nanoTime())
        .ifPresent(successor -> handOver(leader, own, successor));
  }

  /** The masters that do not answer in Raft, and the servers that send no heartbeats. */
  private Set<BlockedPorts.Peer> silentPeers(Leader leader, Set<String> masters) {
    List<String> voting = metadata.replicator().reachable();
    Topology topology = metadata.topology();
    Set<BlockedPorts.Peer> silent = new HashSet<>();
    masters.stream()
        .filter(name -> !voting.contains(name))
        .forEach(name -> silent.add(new BlockedPorts.Peer(true, name)));
    ClusterStatusBuilder.servers(topology, leader.liveness()).stream()
        .filter(server -> isSilent(server) && server.silentMs() >= INTERVAL.toMillis())
        .forEach(server -> silent.add(new BlockedPorts.Peer(false, server.name())));
    return silent;
  }

  private static boolean isSilent(ClusterStatus.Server server) {
    return server.state().equals("suspect") || server.state().equals("down");
  }

  private CompletableFuture<Links> askForSurvey(String address) {
    return toMasters
        .send(address, new MonitorRequest.SurveyLinks(), null, FOLLOWER_TIMEOUT)
        .thenApply(reply -> {
          try (reply) {
            return (Links) reply.message();
          }
        });
  }

  /** Returns null after a failure, which the leader's own survey also shows. */
  private @Nullable Links await(CompletableFuture<Links> answer) throws InterruptedException {
    try {
      return metadata.world().await(answer, FOLLOWER_TIMEOUT.plus(RpcSender.GRACE).toNanos());
    } catch (ExecutionException | TimeoutException e) {
      return null;
    }
  }

  private void handOver(Leader leader, Links own, String successor) {
    String event =
        "Master %s hands leadership to %s, because connections between it and %s fail"
            .formatted(
                own.master(),
                successor,
                BlockedPorts.list(
                    own.all().stream().filter(link -> !link.works()).map(BlockedPorts.Peer::of)));
    LOG.warn("{}", event);
    try {
      metadata.replicator().transfer(successor);
    } catch (AshlarException e) {
      // A master that takes no connections does not hear that its successor has won.
      if (leader.equals(leaders.get())) {
        LOG.warn("{} could not transfer leadership: {}", own.master(), e.getMessage());
      }
    }
  }
}
