package dev.ashlar.cli;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import org.apache.commons.cli.CommandLine;

/** Enforces {@link CommandOptions#TIME_LIMIT}. */
public final class TimeLimit {

  private TimeLimit() {}

  /** Runs a command, and abandons it when its time is over. */
  public static int run(CliCommand command, Invocation in)
      throws UsageException, IOException, InterruptedException {
    if (!in.has("timeout")) {
      return command.run(in);
    }
    if (command.describe(in.operands()).options().stream()
        .noneMatch(
            option -> CommandOptions.TIME_LIMIT.getDescription().equals(option.getDescription()))) {
      return command.run(in);
    }
    Duration limit = in.duration("timeout", Duration.ZERO);
    if (!limit.isPositive()) {
      throw new UsageException("--timeout must be more than zero, such as 5s");
    }
    CommandLine.Builder rest = CommandLine.builder();
    in.operands().forEach(rest::addArg);
    Stream.of(in.line().getOptions())
        .filter(given -> !given.equals(CommandOptions.TIME_LIMIT))
        .forEach(rest::addOption);
    FutureTask<Integer> task =
        new FutureTask<>(() -> command.run(new Invocation(rest.get(), in.terminal())));
    new WorkerThread("command").start(task::run);
    try {
      return task.get(TimeUnit.NANOSECONDS.convert(limit), TimeUnit.NANOSECONDS);
    } catch (TimeoutException e) {
      throw new AshlarException(
          ErrorCode.TIMEOUT,
          "No result within --timeout "
              + in.text("timeout")
              + "; see 'ashlar health'. A change may still take effect",
          e);
    } catch (ExecutionException e) {
      switch (e.getCause()) {
        case UsageException cause -> throw cause;
        case IOException cause -> throw cause;
        case RuntimeException cause -> throw cause;
        case Error cause -> throw cause;
        case null, default -> throw new IOException(e);
      }
    } finally {
      task.cancel(true);
    }
  }
}
