package dev.ashlar.cli.fill;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MasterReply;
import java.time.Duration;

/** Waits for states of a cluster. */
record ClusterWaits(AshlarFileSystem fs, World world) {
  private static final Duration TIMEOUT = Duration.ofMinutes(5);

  interface Obstacle {
    /** Returns why the wait goes on, or an empty string at its end. */
    String find() throws AshlarException;
  }

  /** Fails with TIMEOUT if the obstacle stays the same for several minutes. */
  void until(String goal, Obstacle obstacle) throws AshlarException {
    Deadline deadline = new Deadline(world, TIMEOUT);
    String last = "";
    for (String now = obstacle.find(); !now.isEmpty(); now = obstacle.find()) {
      if (!now.equals(last)) {
        deadline = new Deadline(world, TIMEOUT);
        last = now;
      }
      sleep(Duration.ofMillis(200));
      if (deadline.expired()) {
        throw new AshlarException(ErrorCode.TIMEOUT, "Gave up waiting for " + goal + ": " + now);
      }
    }
  }

  void sleep(Duration time) throws AshlarException {
    try {
      world.sleep(time.toNanos());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AshlarException(ErrorCode.TIMEOUT, "Interrupted", e);
    }
  }

  /** Returns the figures of {@code df} once the running servers have reported earlier writes. */
  MasterReply.Space currentSpace() throws AshlarException {
    long startNs = world.nanoTime();
    until(
        "heartbeats",
        () -> {
          long elapsedMs = (world.nanoTime() - startNs) / 1_000_000;
          return fs.admin().status().servers().stream()
              .filter(server -> server.state().equals("up") && server.silentMs() >= elapsedMs)
              .map(server -> server.name() + " is silent")
              .findFirst()
              .orElse("");
        });
    return fs.statfs();
  }

  /** Waits until every chunk has all its blocks. */
  void awaitRedundancy() throws AshlarException {
    until(
        "full redundancy",
        () -> {
          ClusterStatus status = fs.admin().status();
          ClusterStatus.Redundancy chunks = status.redundancy();
          boolean groupsComplete =
              status.groups().stream().noneMatch(g -> g.chunks() > 0 && g.missing() > 0);
          return groupsComplete && chunks.whole() == chunks.chunks() && chunks.missingBlocks() == 0
              ? ""
              : chunks.missingBlocks() + " blocks are missing";
        });
  }
}
