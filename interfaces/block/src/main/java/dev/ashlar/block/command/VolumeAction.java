package dev.ashlar.block.command;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.UsageException;
import java.io.IOException;
import java.util.List;
import org.apache.commons.cli.Option;

/**
 * One action of {@code ashlar volume}.
 *
 * @param usage the action's word and its operands, such as "resize NAME SIZE"
 * @param options actions may share an option's name and describe it differently
 */
public record VolumeAction(String usage, String summary, List<Option> options, Handler handler) {
  /** Runs an action and returns the exit code. */
  @FunctionalInterface
  public interface Handler {
    int run(VolumeCall call) throws UsageException, IOException, InterruptedException;
  }

  /** Runs an action that either succeeds or throws. */
  @FunctionalInterface
  public interface Task {
    void run(VolumeCall call) throws UsageException, IOException, InterruptedException;
  }

  public static VolumeAction of(String usage, String summary, Task task, Option... options) {
    return new VolumeAction(
        usage,
        summary,
        List.of(options),
        call -> {
          task.run(call);
          return ExitCode.GOOD;
        });
  }

  /** An option without a value. */
  public static Option flag(String name, String description) {
    return CommandOptions.flag(name, description);
  }

  /** An option with a value. */
  public static Option option(String name, String value, String description) {
    return CommandOptions.value(name, value, description);
  }

  String word() {
    return usage.split(" ", -1)[0];
  }
}
