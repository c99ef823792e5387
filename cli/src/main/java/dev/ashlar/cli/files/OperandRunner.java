package dev.ashlar.cli.files;

import dev.ashlar.cli.ErrorReport;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.walk.Tasks;
import java.io.IOException;
import java.io.UncheckedIOException;
import org.jspecify.annotations.Nullable;

/**
 * Runs an action for each operand of a command. A failure is reported, and the remaining operands
 * are still processed. Not thread-safe.
 */
final class OperandRunner {
  private final Invocation in;
  private final String command;
  private boolean failed;

  OperandRunner(Invocation in, String command) {
    this.in = in;
    this.command = command;
  }

  void run(String operand, Tasks.Task action) {
    try {
      action.run();
    } catch (UncheckedIOException | IOException e) {
      reportFailure(operand, e);
    }
  }

  private void report(String sentence, @Nullable Throwable cause) {
    failed = true;
    String line = "ashlar " + command + ": " + Terminal.harmless(sentence);
    ErrorReport.print(in.terminal(), in.has("json"), line, cause);
  }

  private void reportFailure(String operand, Exception e) {
    String sentence = Program.explain(e);
    report(sentence.contains(operand) ? sentence : operand + ": " + sentence, e);
    if ("1".equals(in.terminal().variable("ASHLAR_DEBUG"))) {
      e.printStackTrace(in.terminal().err());
    }
  }

  /** Tasks that run one at a time and report failures in the same way. */
  Tasks tasks() {
    return new Tasks(1, sentence -> report(sentence, null));
  }

  int exitCode() {
    return failed ? ExitCode.FAILED : ExitCode.GOOD;
  }
}
