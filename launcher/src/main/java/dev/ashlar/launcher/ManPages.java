package dev.ashlar.launcher;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CompoundCommand;
import dev.ashlar.cli.Description;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.ProgramInfo;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.commons.cli.Option;

/** Writes the manual pages from the commands' definitions. The build of the packages runs it. */
public final class ManPages {
  /** The line of the hand-written ashlar(1) that the list of commands replaces. */
  private static final String COMMANDS_MARK = ".\\\" COMMANDS\n";

  private static final Pattern MENTION = Pattern.compile("(?:ashlar |see also ')([a-z0-9-]+)");

  private final StringBuilder page = new StringBuilder();

  private ManPages() {}

  /** Takes the template of ashlar(1), and the directory for the pages of section 1. */
  public static void main(String[] arguments) throws IOException {
    Path output = Files.createDirectories(Path.of(arguments[1]));
    List<Program.Section> sections = Commands.sectionsWithTools();
    List<CliCommand> commands = sections.stream().flatMap(s -> s.commands().stream()).toList();
    Set<String> names = commands.stream().map(CliCommand::name).collect(Collectors.toSet());
    for (CliCommand command : commands) {
      Files.writeString(
          output.resolve("ashlar-" + command.name() + ".1"),
          new ManPages().commandPage(command, names));
    }
    Files.writeString(
        output.resolve("ashlar.1"),
        Files.readString(Path.of(arguments[0]))
            .replace(COMMANDS_MARK, new ManPages().commandList(sections)));
  }

  private String commandList(List<Program.Section> sections) {
    for (Program.Section section : sections) {
      line(".SS " + escape(section.title()));
      for (CliCommand command : section.commands()) {
        line(".TP");
        line(reference(command.name()));
        line(escape(sentence(command.summary())));
      }
    }
    return page.toString();
  }

  private String commandPage(CliCommand command, Set<String> names) {
    Description all = command.describe(List.of());
    line(
        ".TH "
            + escape("ASHLAR-" + command.name().toUpperCase(Locale.ROOT))
            + " 1 \"\" \"Ashlar "
            + ProgramInfo.VERSION
            + "\" \"User Commands\"");
    line(".nh");
    line(".ad l");
    line(".SH NAME");
    line("ashlar-" + command.name() + " \\- " + escape(command.summary()));
    line(".SH SYNOPSIS");
    all.usage()
        .lines()
        .forEach(usage -> {
          line(".TP 4");
          line(
              "\\fBashlar "
                  + escape(command.name())
                  + "\\fR"
                  + escape(usage.strip().substring(command.name().length())));
        });
    line(".SH DESCRIPTION");
    line(escape(sentence(command.summary())));
    details(command.details());
    if (command instanceof CompoundCommand compound) {
      actions(compound);
    }
    if (!all.options().isEmpty()) {
      line(".SH OPTIONS");
      options(all.options());
    }
    line(".SH EXAMPLES");
    command.examples().forEach(this::example);
    line(".SH SEE ALSO");
    MENTION
        .matcher(command.summary() + " " + command.details())
        .results()
        .map(mention -> mention.group(1))
        .filter(name -> names.contains(name) && !name.equals(command.name()))
        .distinct()
        .sorted()
        .forEach(name -> line(reference(name) + ","));
    line(".BR ashlar (1)");
    return page.toString();
  }

  /** Fills the lines of each paragraph, but keeps the layout of indented lines. */
  private void details(String text) {
    line(".PP");
    for (String row : text.lines().toList()) {
      if (row.isBlank()) {
        line(".PP");
      } else if (row.startsWith(" ")) {
        line(".nf\n" + escape(row) + "\n.fi");
      } else {
        line(escape(row));
      }
    }
  }

  private void actions(CompoundCommand command) {
    line(".SH ACTIONS");
    for (Action action : command.subcommands()) {
      if (!action.name().isEmpty()) {
        Description one = command.describe(List.of(action.name().split(" ", -1)));
        line(".SS " + escape(one.usage()));
        line(escape((sentence(one.summary()) + " " + one.details()).strip()));
        options(
            one.options().stream()
                .filter(o -> !ClusterOptions.all().hasOption(o.getKey()))
                .toList());
      }
    }
  }

  private void options(List<Option> options) {
    for (Option o :
        options.stream()
            .sorted(Comparator.comparing(o -> o.hasLongOpt() ? o.getLongOpt() : o.getOpt()))
            .toList()) {
      String flags =
          Stream.concat(
                  Stream.ofNullable(o.getOpt()).map(name -> "-" + name),
                  Stream.ofNullable(o.getLongOpt()).map(name -> "--" + name))
              .collect(Collectors.joining(", "));
      line(".TP");
      line(
          "\\fB"
              + escape(flags)
              + "\\fR"
              + (o.hasArg() ? " \\fI" + escape(o.getArgName()) + "\\fR" : ""));
      line(escape(o.getDescription()));
    }
  }

  private void example(String command) {
    line(".PP\n.EX");
    command.lines().forEach(row -> line(escape(row)));
    line(".EE");
  }

  private static String reference(String command) {
    return ".BR " + escape("ashlar-" + command) + " (1)";
  }

  private static String sentence(String summary) {
    return Character.toUpperCase(summary.charAt(0)) + summary.substring(1) + ".";
  }

  /** Keeps roff from reading text as a request, and from changing characters that users copy. */
  private static String escape(String text) {
    return text.replace("\\", "\\e")
        .replace("-", "\\-")
        .replace("'", "\\(aq")
        .replace("\"", "\\(dq")
        .replace("~", "\\(ti")
        .replace("^", "\\(ha")
        .replace("`", "\\(ga")
        .replaceFirst("^\\.", "\\\\&.");
  }

  private void line(String text) {
    page.append(text).append('\n');
  }
}
