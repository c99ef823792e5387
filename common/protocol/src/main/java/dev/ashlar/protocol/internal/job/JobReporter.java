package dev.ashlar.protocol.internal.job;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import java.time.Duration;
import java.util.concurrent.Callable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sends the status of a client's job to the leader every few seconds, until it is closed. */
public final class JobReporter implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(JobReporter.class);
  private static final Duration PERIOD = Duration.ofSeconds(2);

  /** The interval after a refusal. Read-only credentials cannot use reports. */
  private static final Duration REFUSED_PERIOD = Duration.ofMinutes(10);

  private final WorkerThread worker;

  public JobReporter(Callable<?> send) {

    worker = new WorkerThread("job-reporter").repeat(PERIOD, () -> attempt(send));
  }

  private static Duration attempt(Callable<?> send) throws InterruptedException {
    try {
      var _ = send.call();
      return PERIOD;
    } catch (InterruptedException e) {
      throw e;
    } catch (Exception e) {
      LOG.debug("Cannot report the status of a job, will retry: {}", e.toString());
      return e instanceof AshlarException refusal && refusal.code() == ErrorCode.PERMISSION
          ? REFUSED_PERIOD
          : PERIOD;
    }
  }

  @Override
  public void close() {
    worker.interrupt();
  }
}
