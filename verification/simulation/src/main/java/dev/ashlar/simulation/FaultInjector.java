package dev.ashlar.simulation;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Applies the faults of a plan to the machines, disks and network of a cluster.
 *
 * @param leaders returns the present leader, if there is one
 * @param damagedDisks gets the disks that may fail from now on
 * @param used whether the cluster has started with data
 */
record FaultInjector(
    Scheduler scheduler,
    SimNetwork network,
    List<Machine> machines,
    List<MasterMachine> masters,
    List<ServerMachine> servers,
    Supplier<@Nullable MasterMachine> leaders,
    Set<Long> damagedDisks,
    boolean used) {
  void inject(Fault f) {
    scheduler.note("FAULT " + f);
    Machine m = machines.get(f.target());
    // Damage only one disk of a server per round: the others may hold blocks of the same chunk.
    ServerMachine.@Nullable DiskSlot slot =
        m instanceof ServerMachine s
            ? s.slots().get(f.round() % s.host().capacities().size())
            : null;
    SimDisk.Faults disk = slot == null ? new SimDisk.Faults() : slot.disk().faults();
    if (slot != null && f.kind().damage()) {
      damagedDisks.add(slot.disk().disk());
    }
    switch (f.kind()) {
      case KILL -> m.crash(false, f.forNs());
      case CLOSED_PORT -> {
        ServerMachine server = (ServerMachine) m;
        server.portClosed(true);
        scheduler.after(f.forNs(), () -> server.portClosed(false));
      }
      case ADD_HOST -> ((ServerMachine) m).install();
      case ADD_DISK -> ((ServerMachine) m).addDisk(f.forNs() / 4, /* likeLast= */ used);
      case DRAIN -> {} // the Operator sends the request
      case MAINTENANCE ->
          scheduler.after(Duration.ofSeconds(7).toNanos(), () -> m.crash(true, f.forNs()));
      case POWER_CUT, REBOOT -> m.crash(true, f.forNs());
      case SITE_POWER_CUT -> machines.forEach(x -> x.crash(true, f.forNs()));
      case OUTAGE -> {
        for (int i = 0; i <= f.a() % servers.size(); i++) {
          servers.get(i).crash(f.a() % 2 == 0, f.forNs());
        }
      }
      case KILL_AT_IO -> m.crashAtIo(f.a() % 200, false, f.forNs());
      case POWER_CUT_AT_IO -> m.crashAtIo(f.a() % 200, true, f.forNs());
      case KILL_AT_MESSAGE -> m.crashAtMessage(f.a() % 200, f.a() % 2 == 0, f.forNs());
      case PAUSE -> m.pause(f.forNs());
      case PARTITION -> split(f, true);
      case ONE_WAY -> split(f, false);
      case CUT_PAIR -> cutPair(f, m);
      case ISOLATE -> {
        for (Machine other : machines) {
          block(m.name(), other.name(), f.forNs());
          block(other.name(), m.name(), f.forNs());
        }
      }
      case BAD_WEATHER -> {
        double d = (f.a() + 1) / 1000.0;
        network.faults(
            new NetworkFaults(d * 0.1, d * 0.1, d * 0.3, (long) (d * 2_000_000_000L), 0));
        scheduler.after(f.forNs(), () -> network.faults(NetworkFaults.NONE));
      }
      case PAYLOAD_FLIPS -> {
        network.faults(new NetworkFaults(0, 0, 0, 0, (f.a() + 1) / 2000.0));
        scheduler.after(f.forNs(), () -> network.faults(NetworkFaults.NONE));
      }
      case REPLAY -> network.replay(20 + f.a() % 200);
      case CLOCK_JUMP -> m.clock().jump((f.a() - 500) * 2_000L);
      case SLOW_DISK ->
          affected(f, disk)
              .forEach(faults -> {
                faults.slow = true;
                scheduler.after(f.forNs(), () -> faults.slow = false);
              });
      case FULL_DISK -> {
        disk.full = true;
        scheduler.after(f.forNs(), () -> disk.full = false);
      }
      case LEADER_KILL -> {
        MasterMachine leader = leaders.get();
        if (leader != null) {
          leader.crash(f.a() % 2 == 0, f.forNs());
        }
      }
      case FORGETFUL_LEADER -> {
        MasterMachine leader = leaders.get();
        SimRaft raft = leader == null ? null : leader.raft();
        if (raft != null) {
          raft.dropReplies(true);
          scheduler.after(f.forNs(), () -> raft.dropReplies(false));
        }
      }
      case READ_ERRORS -> {
        disk.failReads = true;
        scheduler.after(f.forNs(), () -> disk.failReads = false);
      }
      case WRITE_ERRORS -> {
        disk.failWrites = true;
        scheduler.after(f.forNs(), () -> disk.failWrites = false);
      }
      case SYNC_ERROR -> {
        disk.failSync = true;
        scheduler.after(f.forNs(), () -> disk.failSync = false);
      }
      case READ_FLIPS -> {
        disk.flipReads = (f.a() + 1) / 2000.0;
        scheduler.after(f.forNs(), () -> disk.flipReads = 0);
      }
      case BIT_FLIPS -> {
        for (int i = 0; slot != null && i <= f.a() % 20; i++) {
          var _ = slot.disk().flipBit();
        }
      }
      case LOST_WRITES -> disk.loseWrites = 1 + f.a() % 10;
      case MISDIRECTED_WRITES -> disk.misdirectWrites = 1 + f.a() % 5;
      case DISK_LOSS -> {
        if (slot != null) {
          slot.wipe();
        }
      }
      case HANGING_DISK -> affected(f, disk).forEach(faults -> faults.hangs = true);
    }
  }

  /** A third of the faults that harm no data hit all disks of the server, as its controller may. */
  private List<SimDisk.Faults> affected(Fault f, SimDisk.Faults disk) {
    return f.a() % 3 == 0 && machines.get(f.target()) instanceof ServerMachine server
        ? server.slots().stream().map(slot -> slot.disk().faults()).toList()
        : List.of(disk);
  }

  private void split(Fault f, boolean bothWays) {
    Random r = new Random(f.a());
    boolean[] side = new boolean[machines.size()];
    for (int i = 0; i < side.length; i++) {
      side[i] = r.nextBoolean();
    }
    side[f.target()] = true;
    for (int i = 0; i < side.length; i++) {
      for (int j = 0; j < side.length; j++) {
        if (side[i] != side[j] && (bothWays || side[i])) {
          block(machines.get(i).name(), machines.get(j).name(), f.forNs());
        }
      }
    }
  }

  private void cutPair(Fault f, Machine one) {
    // Half of the time from a master: there are few, and all others need them.
    List<Machine> others = new ArrayList<>(f.a() % 2 == 0 ? masters : machines);
    others.remove(one);
    Machine other = others.get(f.a() / 6 % others.size());
    int direction = f.a() / 2 % 3;
    if (direction != 1) {
      block(one.name(), other.name(), f.forNs());
    }
    if (direction != 2) {
      block(other.name(), one.name(), f.forNs());
    }
  }

  private void block(String from, String to, long ns) {
    network.block(from, to);
    scheduler.after(ns, () -> network.unblock(from, to));
  }
}
