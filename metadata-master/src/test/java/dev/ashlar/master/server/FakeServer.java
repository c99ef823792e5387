package dev.ashlar.master.server;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.disk.DiskCondition;
import dev.ashlar.protocol.internal.disk.Drive;
import dev.ashlar.protocol.message.MasterReply.Orders;
import dev.ashlar.protocol.message.MasterReply.Task;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import dev.ashlar.protocol.message.MasterRequest.Heartbeat;
import dev.ashlar.protocol.message.MasterRequest.TaskResult;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** A fake chunk server with one disk. It sends heartbeats on demand, and only records its tasks. */
public final class FakeServer {
  private static final long CAPACITY = 1L << 40;

  public String address;

  final String name;
  public final long disk;
  final List<Task> tasks = new ArrayList<>();
  final List<TaskResult> results = new ArrayList<>();
  final List<BadBlock> bad = new ArrayList<>();
  final Set<Long> wanted = new HashSet<>();
  public long boot = 1;
  long freeBytes = CAPACITY;
  long beats;
  List<Drive> drives = List.of();
  public boolean lists = true;
  public DiskState state = DiskState.UP;
  public DiskCondition condition;

  public FakeServer(String name, long disk) {
    this.name = name;
    this.disk = disk;
    address = name + ":1";
  }

  public Heartbeat heartbeat() {
    List<DiskReport> disks =
        lists
            ? List.of(
                new DiskReport(
                        disk,
                        "/" + name,
                        state,
                        CAPACITY,
                        0,
                        freeBytes,
                        0,
                        "",
                        null,
                        null,
                        null,
                        false,
                        condition)
                    .withDrives(drives))
            : List.of();
    Heartbeat h =
        new Heartbeat(
            name,
            address,
            "",
            boot,
            disks,
            List.copyOf(results),
            List.copyOf(bad),
            4,
            ++beats,
            tasks.stream().mapToLong(Task::id).toArray(),
            boot,
            FeatureLevel.LATEST,
            "",
            List.of(),
            List.of(),
            0,
            false,
            "");
    results.clear();
    bad.clear();
    return h;
  }

  Orders beat(TestCluster c) throws AshlarException {
    Orders o = (Orders) c.call(heartbeat());
    tasks.addAll(o.tasks());
    Arrays.stream(o.wanted()).forEach(wanted::add);
    return o;
  }

  /** Finishes all tasks of one kind with this outcome. */
  void end(Class<? extends Task> kind, String outcome) {
    tasks.stream()
        .filter(kind::isInstance)
        .forEach(t -> results.add(new TaskResult(t.id(), outcome, 1)));
    tasks.removeIf(kind::isInstance);
  }

  /** Finishes all tasks successfully. */
  void finishTasks() {
    tasks.forEach(t -> results.add(new TaskResult(t.id(), "", 1)));
    tasks.clear();
  }
}
