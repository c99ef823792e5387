package dev.ashlar.maintenance;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.Compactor;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.internal.job.Job;
import dev.ashlar.protocol.internal.job.JobRunner;
import dev.ashlar.protocol.message.MonitorReply.Assignment;
import dev.ashlar.protocol.message.MonitorRequest.CheckIn;
import dev.ashlar.protocol.message.MonitorRequest.ReportJob;
import dev.ashlar.protocol.message.WorkShare;
import dev.ashlar.protocol.security.Credentials;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs jobs on behalf of one master, each on a thread and a client of its own. It checks in with
 * the leader every second, and starts and stops the jobs as the leader assigns them.
 */
public final class Worker implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Worker.class);
  private static final Duration CHECK_IN_INTERVAL = Duration.ofSeconds(1);
  private static final Duration RETRY = Duration.ofSeconds(1);

  private static final Duration MASTER_DEADLINE = Duration.ofSeconds(10);
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);
  private static final long CHECK_IN_MEMORY_BYTES = 16 << 20;
  private static final Assignment UNASSIGNED =
      new Assignment(false, 0, 0, 0, false, false, 0, null);

  /**
   * @param master the name of the master
   * @param address its client address
   * @param compactEvery the pause between compaction rounds
   */
  public record Settings(
      String master, String address, @Nullable Credentials credentials, Duration compactEvery) {}

  /** Creates a job each time that it is assigned to this worker. */
  @FunctionalInterface
  public interface JobFactory {
    /**
     * @param proceed becomes false when the job should end its round
     */
    Job create(AshlarFileSystem files, BooleanSupplier proceed);
  }

  private record Slot(JobRunner runner, BooleanSupplier assigned) {}

  private final Settings settings;
  private final List<Slot> slots = new CopyOnWriteArrayList<>();
  private final List<WorkerThread> threads = new CopyOnWriteArrayList<>();
  private final JobRunner checkInBugs = new JobRunner("check-in", "", RealWorld.INSTANCE);
  private Assignment assignment = UNASSIGNED;
  private long assignedNs;
  private volatile boolean closed;

  /** Starts to check in, without any job. */
  public Worker(Settings settings) {
    this.settings = settings;
    start("check-in", this::checkIn);
  }

  /** Adds a job that runs in one worker of the cluster. */
  public void runOnPrimary(String name, JobFactory factory) {
    add(name, () -> assignment().primary(), Compactor.MEMORY_BYTES, factory);
  }

  /** Adds a job that runs in every worker. */
  public void runEverywhere(String name, long memoryBytes, JobFactory factory) {
    add(name, () -> assignment().shares() > 0, memoryBytes, factory);
  }

  /** Adds a job that runs wherever there is a share of the volumes. */
  public void runOnVolumes(String name, JobFactory factory) {
    add(
        name,
        () -> assignment().volumes() != null || assignment().primary(),
        Compactor.MEMORY_BYTES,
        factory);
  }

  /** The volumes that this worker maintains now. */
  public WorkShare volumes() {
    Assignment now = assignment();
    return Objects.requireNonNullElse(now.volumes(), new WorkShare(now.primary() ? 0 : -1, 1));
  }

  /** Returns no assignment once the last one has expired, as after a pause of this process. */
  synchronized Assignment assignment() {
    return closed || System.nanoTime() - assignedNs > CheckIn.TIMEOUT.toNanos()
        ? UNASSIGNED
        : assignment;
  }

  private synchronized void assign(Assignment next, long askedNs) {
    assignment = next;
    assignedNs = askedNs;
    notifyAll();
  }

  private synchronized void await(BooleanSupplier assigned) throws InterruptedException {
    while (!closed && !assigned.getAsBoolean()) {
      wait(CheckIn.TIMEOUT.toMillis());
    }
  }

  private void checkIn() throws InterruptedException {
    try (AshlarFileSystem files = connect(CHECK_IN_MEMORY_BYTES, CheckIn.TIMEOUT)) {
      while (!closed) {
        long askedNs = System.nanoTime();
        List<ReportJob> jobs =
            slots.stream()
                .filter(slot -> slot.assigned.getAsBoolean())
                .map(slot -> slot.runner.report())
                .toList();
        CheckIn request = new CheckIn(settings.master, jobs);
        assign(files.admin().monitor(request, Assignment.class), askedNs);
        checkInBugs.reset();
        Thread.sleep(CHECK_IN_INTERVAL);
      }
    } catch (AshlarException e) {
      LOG.debug("Cannot check in with the leader, will retry: {}", e.toString());
    } catch (RuntimeException | VirtualMachineError | LinkageError e) {
      var _ =
          closed
              || checkInBugs.run(() -> {
                throw e;
              });
    }
  }

  private void add(String name, BooleanSupplier assigned, long memoryBytes, JobFactory factory) {
    JobRunner runner = new JobRunner(name, "maintenance of " + settings.master, RealWorld.INSTANCE);
    slots.add(new Slot(runner, assigned));
    start(
        name,
        () -> {
          await(assigned);
          try (AshlarFileSystem files = connect(memoryBytes, MASTER_DEADLINE)) {
            files.admin().markSnapshotsAsRoutine();
            Job job = factory.create(files, assigned);
            Thread.sleep(job.pause());
            while (assigned.getAsBoolean()) {
              boolean completed = !job.isDue() || runner.run(job);
              Thread.sleep(completed || job.pause().compareTo(RETRY) > 0 ? job.pause() : RETRY);
            }
            runner.reset();
          } catch (AshlarException | RuntimeException | VirtualMachineError | LinkageError e) {
            var _ =
                closed
                    || runner.run(() -> {
                      throw e;
                    });
          }
        });
  }

  private AshlarFileSystem connect(long memoryBytes, Duration deadline) throws AshlarException {
    if (closed) {
      throw new AshlarException(ErrorCode.UNAVAILABLE, "The maintenance process is stopping");
    }
    // The address is listed twice, so that the client tries no neighboring ports.
    return AshlarFileSystem.connect(
        ClientConfig.of(List.of(settings.address, settings.address))
            .withMemoryBytes(memoryBytes)
            .withMasterDeadline(deadline),
        settings.credentials);
  }

  /** Repeats an attempt on a new thread until this worker is closed. */
  private void start(String name, WorkerThread.Task attempt) {
    threads.add(
        new WorkerThread(settings.master + "-" + name)
            .repeat(
                RETRY,
                () -> {
                  attempt.run();
                  return RETRY.dividedBy(4);
                }));
  }

  @Override
  public void close() {
    closed = true;
    threads.forEach(WorkerThread::interrupt);
    long deadlineNs = System.nanoTime() + STOP_TIMEOUT.toNanos();
    threads.forEach(thread -> thread.join(Duration.ofNanos(deadlineNs - System.nanoTime())));
  }
}
