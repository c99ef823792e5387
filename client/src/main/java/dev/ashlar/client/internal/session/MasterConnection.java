package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.World;
import dev.ashlar.protocol.rpc.FailoverWatch;
import dev.ashlar.protocol.rpc.LeaderFinder;
import dev.ashlar.protocol.rpc.RpcSender;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/** The way to the masters, and the knowledge that all requests of a client share. Thread-safe. */
final class MasterConnection {
  final World world;
  final RpcSender transport;
  final LeaderFinder finder;
  final FailoverWatch failover;
  final OutageTracker outages;

  /** How long a request is retried, unless it has another limit. */
  final Duration deadline;

  /** The timeout of one attempt at one master. */
  final Duration tryTimeout;

  /** Counts the commands that have changed content, and the steps of large commands. */
  final LongAdder commitSteps = new LongAdder();

  /** The highest feature level that the masters have reported; 0 until they were asked. */
  final AtomicInteger knownLevel = new AtomicInteger();

  volatile boolean closed;

  /** If not null, a request ends before its deadline once no leader has answered for this long. */
  volatile @Nullable Duration maxOutage;

  /** Whether a request has reached {@link #maxOutage}, and no leader has answered since. */
  volatile boolean leaderMissing;

  MasterConnection(
      World world,
      RpcSender transport,
      LeaderFinder finder,
      Duration deadline,
      Duration tryTimeout) {
    this.world = world;
    this.transport = transport;
    this.finder = finder;
    this.failover = new FailoverWatch(world, transport, finder);
    this.outages = new OutageTracker(world);
    this.deadline = deadline;
    this.tryTimeout = tryTimeout;
  }
}
