package dev.ashlar.master.raft.replication;

import dev.ashlar.master.raft.RaftSettings;

/**
 * Decides when the leader proposes a tick. Each costs a sync on every master, and delays the next
 * command by as much. Ticks are therefore rare without reads, and while commands renew the read
 * lease. Thread-safe.
 */
final class TickSchedule {
  /** A command this recent renews even the shortest lease until after the next tick. */
  private static final long RECENT_NS = RaftSettings.TICK.toNanos() / 4;

  private volatile long readNs;
  private long tickedNs;
  private long proposedNs;
  private int pendingCommands;

  TickSchedule(long nowNs) {
    readNs = nowNs;
    tickedNs = nowNs;
    proposedNs = nowNs;
  }

  void read(long nowNs) {
    readNs = nowNs;
  }

  synchronized void proposed(long nowNs) {
    proposedNs = nowNs;
    pendingCommands++;
  }

  synchronized void answered() {
    pendingCommands--;
  }

  /** Returns whether to propose a tick now. Called every {@link RaftSettings#TICK}. */
  synchronized boolean tryTick(long nowNs) {
    boolean busy = pendingCommands > 0 || nowNs - proposedNs < RECENT_NS;
    boolean due =
        (!busy && nowNs - readNs < RaftSettings.READ_IDLE_AFTER.toNanos())
            || nowNs - tickedNs >= RaftSettings.IDLE_TICK.toNanos();
    tickedNs = due ? nowNs : tickedNs;
    return due;
  }
}
