package dev.ashlar.master.leader.blocks;

import dev.ashlar.master.healing.ByteRateLimit;
import dev.ashlar.protocol.message.MasterReply.Task;
import dev.ashlar.protocol.message.MasterRequest.TaskResult;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/**
 * Queues tasks for chunk servers, dispatches them in heartbeat replies, and tracks their results.
 *
 * <p>Each task completes exactly once: with its result, or with a failure if the reply that carried
 * it was lost, the server restarted or stopped reporting, or the task timed out. Callbacks run
 * outside the lock, on the caller's thread. Thread-safe.
 */
public final class TaskDispatcher {
  private static final int QUEUE_PER_SERVER = 256;
  private static final int MAX_LIGHT_TASKS_PER_REPLY = 16;
  private static final long LIGHT_TASK_TIMEOUT_NS = 60_000_000_000L;
  private static final long REBUILD_TIMEOUT_NS = 180_000_000_000L;

  private final LongSupplier clock;
  private final long bytesPerSecond;
  private final Map<String, ServerQueues> queuesByServer = new HashMap<>();
  private final Map<Long, Job> running = new HashMap<>();
  private long nextId;

  /** Called when a task completes. */
  @FunctionalInterface
  interface Callback {
    /**
     * @param failure the reason for the failure, or empty on success
     */
    void completed(String failure, long bytes);
  }

  /**
   * @param heartbeat the heartbeat whose reply carried the task; unused while the task is queued
   */
  private record Job(
      long id,
      String server,
      Task task,
      long bytes,
      Callback callback,
      long deadlineNs,
      long heartbeat) {}

  /** The queued tasks of one server. */
  private final class ServerQueues {
    final ArrayDeque<Job> rebuilds = new ArrayDeque<>();
    final ArrayDeque<Job> lightTasks = new ArrayDeque<>();
    final ByteRateLimit rate = new ByteRateLimit(bytesPerSecond, clock.getAsLong());
  }

  /**
   * @param firstId the first task id; each term has its own range, so that late results for an
   *     earlier leader are ignored
   * @param bytesPerSecond the rebuild rate limit per server; 0 for no limit
   */
  public TaskDispatcher(long firstId, long bytesPerSecond, LongSupplier clock) {
    nextId = firstId;
    this.bytesPerSecond = bytesPerSecond;
    this.clock = clock;
  }

  /** Queues a task. Returns false, without calling the callback, if the server's queue is full. */
  synchronized boolean offer(
      String server, long bytes, LongFunction<Task> make, Callback callback) {
    ServerQueues queues = queuesByServer.computeIfAbsent(server, s -> new ServerQueues());
    long id = nextId++;
    Task task = make.apply(id);
    boolean rebuild = task instanceof Task.Rebuild;
    ArrayDeque<Job> queue = rebuild ? queues.rebuilds : queues.lightTasks;
    if (queue.size() >= QUEUE_PER_SERVER) {
      return false;
    }
    queue.add(
        new Job(
            id,
            server,
            task,
            bytes,
            callback,
            clock.getAsLong() + (rebuild ? REBUILD_TIMEOUT_NS : LIGHT_TASK_TIMEOUT_NS),
            0));
    return true;
  }

  /**
   * Returns the tasks to send to this server now, and marks them as running.
   *
   * @param heartbeat the number of the heartbeat being answered
   */
  public synchronized List<Task> take(String server, int freeSlots, long heartbeat) {
    ServerQueues queues = queuesByServer.get(server);
    List<Task> tasks = new ArrayList<>();
    if (queues != null) {
      long now = clock.getAsLong();
      while (tasks.size() < MAX_LIGHT_TASKS_PER_REPLY && !queues.lightTasks.isEmpty()) {
        tasks.add(start(queues.lightTasks.remove(), now + LIGHT_TASK_TIMEOUT_NS, heartbeat));
      }
      for (int i = 0; i < freeSlots && !queues.rebuilds.isEmpty() && queues.rate.allows(now); i++) {
        Job job = queues.rebuilds.remove();
        queues.rate.consume(job.bytes);
        tasks.add(start(job, now + REBUILD_TIMEOUT_NS, heartbeat));
      }
    }
    return tasks;
  }

  private Task start(Job j, long deadlineNs, long heartbeat) {
    running.put(j.id, new Job(j.id, j.server, j.task, j.bytes, j.callback, deadlineNs, heartbeat));
    return j.task;
  }

  public void result(TaskResult r) {
    Job job;
    synchronized (this) {
      job = running.remove(r.task());
    }
    if (job != null) {
      job.callback.completed(r.outcome(), r.bytes());
    }
  }

  /**
   * Fails the running tasks that a heartbeat does not list. Call this after processing the results
   * in that heartbeat. A task that is missing from a heartbeat later than the one whose reply
   * carried it either never arrived or had its result sent to a former leader. Delayed or duplicate
   * heartbeats do not affect tasks dispatched after them.
   *
   * @param heartbeat the heartbeat number; 0 if the server neither numbers heartbeats nor lists its
   *     tasks
   */
  public void failUnlisted(String server, long heartbeat, long[] tasks) {
    if (heartbeat > 0) {
      Set<Long> listed = new HashSet<>();
      Arrays.stream(tasks).forEach(listed::add);
      failMatching(
          "the order was lost on its way",
          false,
          j -> j.server.equals(server) && j.heartbeat < heartbeat && !listed.contains(j.id));
    }
  }

  /** Fails all tasks of a server that restarted. */
  public void restarted(String server) {
    failMatching("the server restarted", true, j -> j.server.equals(server));
  }

  /**
   * Fails the tasks of servers that stopped reporting, so that they can be reassigned.
   *
   * @param liveServers the names of the live servers
   */
  public void failUnlessLive(Set<String> liveServers) {
    failMatching("the server fell silent", true, j -> !liveServers.contains(j.server));
  }

  /** Fails the tasks that have been running or queued for too long. */
  public void expire() {
    long now = clock.getAsLong();
    failMatching("no answer in time", true, j -> now - j.deadlineNs >= 0);
  }

  private void failMatching(String reason, boolean waiting, Predicate<Job> filter) {
    List<Job> ended = new ArrayList<>();
    synchronized (this) {
      Predicate<Job> take = job -> filter.test(job) && ended.add(job);
      running.values().removeIf(take);
      for (ServerQueues d : waiting ? queuesByServer.values() : List.<ServerQueues>of()) {
        d.rebuilds.removeIf(take);
        d.lightTasks.removeIf(take);
      }
    }
    ended.forEach(j -> j.callback.completed(reason, 0));
  }

  /** Returns the number of rebuilds queued for this server. */
  synchronized int waitingRebuilds(String server) {
    ServerQueues queues = queuesByServer.get(server);
    return queues == null ? 0 : queues.rebuilds.size();
  }

  /** Returns the number of rebuilds running on all servers. */
  synchronized int runningRebuilds() {
    return (int) running.values().stream().filter(j -> j.task instanceof Task.Rebuild).count();
  }
}
