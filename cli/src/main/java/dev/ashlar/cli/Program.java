package dev.ashlar.cli;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.internal.storage.WriteTuning;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.apache.commons.cli.CommandLine;
import org.apache.commons.cli.DefaultParser;
import org.apache.commons.cli.MissingArgumentException;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;
import org.apache.commons.cli.ParseException;
import org.apache.commons.cli.UnrecognizedOptionException;

/**
 * The command dispatcher: selects a command, parses its arguments, runs it, and turns any failure
 * into a one-sentence message and an exit code.
 */
public final class Program {
  /** A group of related commands on the help page. */
  public record Section(String title, List<CliCommand> commands) {}

  private static final String NAME = ProgramInfo.COMMAND;

  /** Set by the systemd units, which restart a process after any failure but a usage error. */
  private static final String SERVICE = "ASHLAR_SERVICE";

  private static final Map<String, String> ALIASES = Map.of("list", "ls", "remove", "rm");
  private final List<Section> sections;
  private final Terminal terminal;
  private final String version;

  public Program(List<Section> sections, Terminal terminal, String version) {
    this.sections = List.copyOf(sections);
    this.terminal = terminal;
    this.version = version;
  }

  /**
   * Runs the command that the arguments name.
   *
   * @return exit code, see {@link ExitCode}
   */
  public int run(String... arguments) {
    try {
      return checkOutput(dispatch(new ArrayList<>(Arrays.asList(arguments))));
    } finally {
      terminal.out().flush();
      terminal.err().flush();
    }
  }

  /**
   * Returns the exit code, adjusted if standard output failed: output that a full disk truncated
   * would otherwise look complete. PrintStream hides the cause, so one more byte is written to get
   * it.
   */
  private int checkOutput(int code) {
    if (!terminal.out().checkError()) {
      return code;
    }
    String reason = "";
    try {
      terminal.bytes().write(ByteBuffer.wrap(new byte[] {'\n'}));
    } catch (IOException e) {
      if (Terminal.isReaderGone(e)) {
        return code == ExitCode.GOOD ? ExitCode.READER_GONE : code;
      }
      reason = ": " + explain(e);
    }
    terminal.err().println("ashlar: " + sentence("The output is incomplete" + reason));
    return code == ExitCode.GOOD ? ExitCode.FAILED : code;
  }

  private int dispatch(List<String> arguments) {
    List<String> leading = leadingOptions(arguments);
    if (arguments.equals(List.of("version"))) {
      return help(List.of("--version"), List.of());
    }
    if (arguments.isEmpty() || arguments.getFirst().equals("help")) {
      return help(leading, arguments);
    }
    if (arguments.getFirst().equals("bucket")) { // short for 's3 bucket'
      arguments.addFirst("s3");
    }
    String word = arguments.removeFirst();
    Optional<CliCommand> command = find(word);
    if (command.isEmpty()) {
      return unknown(word);
    }
    Optional<String> error = WriteTuning.check(terminal.variable(WriteTuning.VARIABLE));
    if (error.isPresent()) {
      terminal.err().println("ashlar: " + sentence(error.get()));
      return ExitCode.USAGE;
    }
    arguments.addAll(0, leading);
    return run(command.get(), arguments);
  }

  /**
   * Removes and returns the options before the command name. They are parsed with the command's
   * own.
   */
  private static List<String> leadingOptions(List<String> arguments) {
    List<String> leading = new ArrayList<>();
    while (!arguments.isEmpty()
        && arguments.getFirst().startsWith("-")
        && !arguments.getFirst().equals("-")) {
      String option = arguments.removeFirst();
      leading.add(option);
      if ((option.equals("--cluster") || option.equals("--credentials")) && !arguments.isEmpty()) {
        leading.add(arguments.removeFirst());
      }
    }
    return leading;
  }

  private int help(List<String> leading, List<String> arguments) {
    if (leading.contains("--version")) {
      terminal.out().println("ashlar " + version);
      return ExitCode.GOOD;
    }
    List<String> unexpected =
        leading.stream().filter(o -> !o.equals("--help") && !o.equals("-h")).toList();
    if (!unexpected.isEmpty()) {
      return usage("No command given, only " + String.join(" ", unexpected));
    }
    List<String> words = arguments.isEmpty() ? arguments : arguments.subList(1, arguments.size());
    if (words.isEmpty() || words.getFirst().startsWith("-")) {
      overview(terminal.out());
      return ExitCode.GOOD;
    }
    Optional<CliCommand> command = find(words.getFirst());
    if (command.isEmpty()) {
      return unknown(words.getFirst());
    }
    HelpPage.print(command.get().describe(words.subList(1, words.size())), terminal.out());
    return ExitCode.GOOD;
  }

  private Stream<CliCommand> commands() {
    return sections.stream().flatMap(s -> s.commands().stream());
  }

  private Optional<CliCommand> find(String word) {
    return commands().filter(c -> c.name().equals(ALIASES.getOrDefault(word, word))).findFirst();
  }

  private int unknown(String word) {
    String hint =
        TypoMatcher.hint(
            word, Stream.concat(commands().map(CliCommand::name), Stream.of("help", "version")));
    return usage("Unknown command '" + word + "'" + hint);
  }

  private void overview(PrintStream out) {
    out.println("Ashlar " + version + ": self-healing, erasure-coded file and block storage.");
    out.println();
    out.println("Usage: " + NAME + " COMMAND [OPTION]... [OPERAND]...");
    for (Section section : sections) {
      out.println();
      out.println(section.title() + ":");
      for (CliCommand c : section.commands()) {
        out.printf("  %-14s %s%n", c.name(), c.summary());
      }
    }
    out.println();
    out.println(
        "Set the cluster address with --cluster HOST:PORT,..., ASHLAR_CLUSTER or client.conf (default 127.0.0.1:7420).");
    out.println(
        "A secure cluster also needs --credentials DIR, ASHLAR_CREDENTIALS or client.conf.");
    out.println(
        "'"
            + NAME
            + " COMMAND [ACTION] --help' shows options and examples. For a quick tour, run '"
            + NAME
            + " demo'.");
  }

  private int run(CliCommand command, List<String> arguments) {
    String label = "ashlar " + command.name();
    boolean json = hasFlag(arguments, "--json");
    try {
      if (hasFlag(arguments, "--help")) {
        return help(command, arguments);
      }
      CommandLine line = parse(command, LocalPaths.arguments(arguments));
      List<String> mustBeText =
          new ArrayList<>(command.takesFileNames() ? List.of() : line.getArgList());
      Arrays.stream(line.getOptions()).forEach(option -> mustBeText.addAll(option.getValuesList()));
      for (String argument : mustBeText) {
        if (FileNames.hasEscapes(argument)) {
          throw new UsageException("The argument " + argument + " is not UTF-8");
        }
      }
      return TimeLimit.run(command, new Invocation(line, terminal));
    } catch (UsageException e) {
      if (e.getCause() instanceof UnrecognizedOptionException u && u.getOption().equals("-h")) {
        return help(command, arguments);
      }
      if (e.getCause() instanceof IOException && terminal.variable(SERVICE) != null) {
        // A name may not resolve yet at a boot, or a file system may still be missing.
        return failed(label, json, new FailedException(String.valueOf(e.getMessage()), e));
      }
      String name =
          command instanceof CompoundCommand compound
              ? compound.fullName(operands(command, arguments))
              : command.name();
      UsageException explained =
          NearTwins.hint(command, arguments, this::find)
              .map(hint ->
                  new UsageException(sentence(String.valueOf(e.getMessage())) + " " + hint, e))
              .orElse(e);
      return usage(label, json, explained, NAME + " " + name + " --help");
    } catch (IOException | RuntimeException | OutOfMemoryError e) {
      return failed(label, json, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return failed(label, json, new FailedException("Interrupted", e));
    }
  }

  private static boolean hasFlag(List<String> arguments, String flag) {
    int end = arguments.indexOf("--");
    return (end < 0 ? arguments : arguments.subList(0, end)).contains(flag);
  }

  private int help(CliCommand command, List<String> arguments) {
    HelpPage.print(command.describe(operands(command, arguments)), terminal.out());
    return ExitCode.GOOD;
  }

  /** Returns the operands before --help, which may select an action. Ignores parse errors. */
  private static List<String> operands(CliCommand command, List<String> arguments) {
    List<String> before =
        arguments.stream().takeWhile(word -> !word.equals("--help") && !word.equals("-h")).toList();
    try {
      return parse(command, before).getArgList();
    } catch (UsageException e) {
      return before;
    }
  }

  /** Parses the arguments of a command. */
  public static CommandLine parse(CliCommand command, List<String> arguments)
      throws UsageException {
    Options options = new Options();
    for (Option o : CommandOptions.withTimeLimit(command.options().getOptions())) {
      options.addOption((Option) o.clone()); // commons-cli keeps parsed values inside
    }
    if (!options.hasLongOption("credentials")) { // so that a script can pass it to every command
      options.addOption(null, "credentials", true, "");
    }
    try {
      CommandLine line =
          DefaultParser.builder()
              .setAllowPartialMatching(false)
              .get()
              .parse(options, arguments.toArray(String[]::new));
      Set<String> seen = new HashSet<>();
      for (Option o : line.getOptions()) {
        boolean repeatable = o.hasArgs() || List.class.equals(o.getType());
        if (o.hasArg() && !repeatable && !seen.add(o.getKey())) {
          throw new UsageException(HelpPage.flag(o) + " was given twice");
        }
        requireAddresses(o);
      }
      return line;
    } catch (UnrecognizedOptionException e) {
      String typed = e.getOption().split("=", 2)[0];
      String hint =
          TypoMatcher.hint(
              typed,
              options.getOptions().stream()
                  .map(HelpPage::flag)
                  .filter(flag -> flag.startsWith("--")));
      throw new UsageException("Unknown option " + e.getOption() + hint, e);
    } catch (MissingArgumentException e) {
      throw new UsageException("Option " + HelpPage.flag(e.getOption()) + " needs a value", e);
    } catch (ParseException e) {
      throw new UsageException(String.valueOf(e.getMessage()), e);
    }
  }

  /**
   * Refuses a count for --masters or --servers where they take addresses. Only 'up' takes counts.
   */
  private static void requireAddresses(Option o) throws UsageException {
    if (o.hasArg()
        && HelpPage.flag(o).matches("--masters|--servers")
        && String.valueOf(o.getArgName()).startsWith("HOST")
        && o.getValue().matches("\\d{1,3}")) {
      throw new UsageException(
          HelpPage.flag(o) + " takes addresses here, such as host1,host2, not a count");
    }
  }

  private int usage(String message) {
    return usage(NAME, false, new UsageException(message), NAME + " help");
  }

  private int usage(String label, boolean json, UsageException e, String hint) {
    String line = label + ": " + sentence(String.valueOf(e.getMessage())) + " Try '" + hint + "'.";
    ErrorReport.print(terminal, json, line, e);
    return ExitCode.USAGE;
  }

  private int failed(String label, boolean json, Throwable e) {
    ErrorReport.print(terminal, json, label + ": " + sentence(explain(e)), e);
    if ("1".equals(terminal.variable("ASHLAR_DEBUG"))) {
      e.printStackTrace(terminal.err());
    }
    return ExitCode.FAILED;
  }

  private static String sentence(String text) {
    String t = Terminal.harmless(text.strip());
    return t.endsWith(".") || t.endsWith("?") || t.endsWith("!") ? t : t + ".";
  }

  /** Returns the cause of an UncheckedIOException, and any other exception unchanged. */
  public static Throwable unwrap(Throwable e) {
    return e instanceof UncheckedIOException u && u.getCause() != null ? u.getCause() : e;
  }

  /** Returns a one-sentence message for any failure. */
  public static String explain(Throwable failure) {
    Throwable e = unwrap(failure);
    String message = e.getMessage();
    return switch (e) {
      case AshlarException a -> message == null || message.isBlank() ? a.code().name() : message;
      case FailedException f -> String.valueOf(message);
      case NoSuchFileException n -> n.getFile() + ": no such file or directory";
      case AccessDeniedException a -> a.getFile() + ": permission denied";
      case FileSystemException f ->
          f.getFile()
              + ": "
              + (f.getReason() == null ? f.getClass().getSimpleName() : f.getReason());
      case OutOfMemoryError o ->
          "Out of memory (" + message + "): raise the limit with ASHLAR_JAVA_OPTS=-Xmx2g";
      case IOException i -> message == null ? i.getClass().getSimpleName() : message;
      default -> "This is a bug: " + e + " (set ASHLAR_DEBUG=1 for a stack trace)";
    };
  }
}
