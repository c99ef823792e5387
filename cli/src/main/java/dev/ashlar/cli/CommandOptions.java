package dev.ashlar.cli;

import dev.ashlar.protocol.Policy;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;

/** Helpers that declare options and validate common operands. */
public final class CommandOptions {
  /** The {@code --timeout} of every command that takes {@code --json} and has none of its own. */
  public static final Option TIME_LIMIT =
      value("timeout", "TIME", "fail if the command has not ended after this time");

  private CommandOptions() {}

  /** Adds {@link #TIME_LIMIT} to those of a command or an action, if it applies. */
  public static List<Option> withTimeLimit(Collection<Option> options) {
    List<Option> all = new ArrayList<>(options);
    if (!all.contains(TIME_LIMIT)
        && all.stream().anyMatch(each -> "json".equals(each.getLongOpt()))) {
      all.add(TIME_LIMIT);
    }
    return all;
  }

  /** An option with a value, by its long name only. */
  public static Option value(String name, String argument, String description) {
    return Option.builder().longOpt(name).hasArg().argName(argument).desc(description).get();
  }

  /** An option with a value that may be given several times. */
  public static Option repeated(String name, String argument, String description) {
    Option option = value(name, argument, description);
    option.setType(List.class);
    return option;
  }

  /** An option without a value, by its long name only. */
  public static Option flag(String name, String description) {
    return Option.builder().longOpt(name).desc(description).get();
  }

  /** Appends options in their order, and returns the list. */
  public static Options add(Options list, Option... options) {
    List.of(options).forEach(list::addOption);
    return list;
  }

  public static Option stale() {
    return flag(
        "stale", "let any master answer, even without a quorum; the answer may be outdated");
  }

  /** Whether an operand has the colon that marks a path in the cluster. */
  public static boolean isMarked(String operand) {
    return operand.startsWith(":/");
  }

  /** Returns a remote path operand without that mark, after checking that it is not empty. */
  public static String remote(String operand) throws UsageException {
    if (operand.isEmpty()) {
      throw new UsageException("The path is empty: use '/' for the root directory");
    }
    return isMarked(operand) ? operand.substring(1) : operand;
  }

  public static List<String> remotes(List<String> operands) throws UsageException {
    List<String> paths = new ArrayList<>();
    for (String operand : operands) {
      paths.add(remote(operand));
    }
    return paths;
  }

  /**
   * Refuses a path that is marked as one in the cluster, where a local one is expected.
   *
   * @param remedy a sentence
   */
  public static void requireLocal(String operand, String remedy) throws UsageException {
    if (isMarked(operand) && !Files.isDirectory(Path.of(":"))) {
      throw new UsageException(
          "The colon of '"
              + operand
              + "' marks a path in the cluster, but a local one is expected. "
              + remedy);
    }
  }

  /** Refuses to copy or move several sources to one name. */
  public static void requireDirectory(List<String> sources, String target, boolean isDirectory)
      throws FailedException {
    if (sources.size() > 1 && !isDirectory) {
      throw new FailedException(
          "With several sources, the target " + target + " must be an existing directory");
    }
  }

  /** The canonical form of --policy, or empty if it was not given. */
  public static String policy(Invocation in) throws UsageException {
    String text = in.text("policy");
    return text == null ? "" : policy("--policy", text);
  }

  /** The canonical form of a policy; {@code label} names it in the error. */
  public static String policy(String label, String text) throws UsageException {
    try {
      return Policy.parse(text).toString();
    } catch (IllegalArgumentException e) {
      throw new UsageException(label + ": " + e.getMessage(), e);
    }
  }

  /** Warns of a size that is so small that its unit was probably forgotten. */
  public static void warnOfMissingUnit(Terminal terminal, String text, long bytes) {
    if (bytes < 1 << 20 && text.matches("\\d+")) {
      terminal
          .err()
          .printf(
              "ashlar: warning: %1$s means %1$s bytes. Add a unit for more, as in %1$sg%n", text);
    }
  }

  /** Reads {@code --listen}. */
  public static InetSocketAddress listenAddress(Invocation in, String defaultAddress)
      throws UsageException {
    String text = in.text("listen", defaultAddress);
    int colon = text.lastIndexOf(':');
    if (colon < 1) {
      throw new UsageException(
          "--listen takes HOST:PORT, such as " + defaultAddress + ", not '" + text + "'");
    }
    int port = Invocation.integer("The port of --listen", text.substring(colon + 1), 1, 65535);
    try {
      return new InetSocketAddress(InetAddress.getByName(text.substring(0, colon)), port);
    } catch (UnknownHostException e) {
      throw new UsageException("--listen: the host of '" + text + "' is unknown", e);
    }
  }
}
