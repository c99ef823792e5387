package dev.ashlar.cli;

import java.time.Duration;
import java.util.List;
import java.util.function.Function;
import org.apache.commons.cli.CommandLine;
import org.jspecify.annotations.Nullable;

/**
 * The parsed arguments and the terminal of one command run. Values are validated on access.
 *
 * @param line options and operands as parsed
 */
public record Invocation(CommandLine line, Terminal terminal) {
  public List<String> operands() {
    return line.getArgList();
  }

  /** Returns the operands, after checking that their number is within the bounds. */
  public List<String> operands(int min, int max, String description) throws UsageException {
    int n = operands().size();
    if (n < min) {
      throw new UsageException("Missing operand: expected " + description);
    }
    if (n > max) {
      throw new UsageException("Too many operands: expected " + description);
    }
    return operands();
  }

  public boolean has(String option) {
    return line.hasOption(option);
  }

  /** Returns the value of an option, or null if it was not given. */
  public @Nullable String text(String option) {
    return line.getOptionValue(option);
  }

  public String text(String option, String defaultValue) {
    return line.getOptionValue(option, defaultValue);
  }

  public int integer(String option, int defaultValue, int min, int max) throws UsageException {
    String text = text(option);
    return text == null ? defaultValue : integer("--" + option, text, min, max);
  }

  /** Parses an integer within bounds; {@code description} names it in the error message. */
  public static int integer(String description, String text, int min, int max)
      throws UsageException {
    try {
      int value = Integer.parseInt(text.strip());
      if (value >= min && value <= max) {
        return value;
      }
    } catch (NumberFormatException e) {
      throw new UsageException(
          description
              + " must be a whole number from "
              + min
              + " to "
              + max
              + ", but is '"
              + text
              + "'",
          e);
    }
    throw new UsageException(
        description + " must be a whole number from " + min + " to " + max + ", but is " + text);
  }

  public Duration duration(String option, Duration defaultValue) throws UsageException {
    return duration(option, defaultValue, Durations::parse);
  }

  /** How long data is protected; see {@link Durations#parseTerm}. */
  public Duration term(String option, Duration defaultValue) throws UsageException {
    return duration(option, defaultValue, Durations::parseTerm);
  }

  private Duration duration(String option, Duration defaultValue, Function<String, Duration> parser)
      throws UsageException {
    String text = text(option);
    try {
      return text == null ? defaultValue : parser.apply(text);
    } catch (IllegalArgumentException e) {
      throw new UsageException("--" + option + ": " + e.getMessage(), e);
    }
  }
}
