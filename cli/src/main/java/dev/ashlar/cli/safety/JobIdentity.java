package dev.ashlar.cli.safety;

import dev.ashlar.cli.Confirmation;
import dev.ashlar.cli.Invocation;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.regex.Pattern;
import org.apache.commons.cli.Option;

/** Recognizes the runs of one job by their command line, to tell them from a mistake. */
final class JobIdentity {
  /** The dates, counters and hashes in which the paths of a job differ from run to run. */
  private static final Pattern NUMBER = Pattern.compile("[a-f]*[0-9][0-9a-f]*");

  private JobIdentity() {}

  /** Hashes the command, its options and operands, and its working directory. */
  static long of(String command, Invocation in) {
    return of(command, in, System.getProperty("user.dir"), Confirmation.isPossible(in.terminal()));
  }

  /**
   * @param typed whether a person runs the command, whose slip may be one wrong digit
   */
  static long of(String command, Invocation in, String workingDirectory, boolean typed) {
    List<String> words = new ArrayList<>(List.of(command, workingDirectory, String.valueOf(typed)));
    for (Option option : in.line().getOptions()) {
      words.add(option.getKey());
      words.addAll(option.getValuesList());
    }
    words.addAll(in.operands());
    String line = String.join("\0", words);
    String shape = typed ? line : NUMBER.matcher(line).replaceAll("0");
    return UUID.nameUUIDFromBytes(shape.getBytes(StandardCharsets.UTF_8)).getMostSignificantBits();
  }
}
