package dev.ashlar.cli.sync;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.LocalPaths;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.UsageException;
import dev.ashlar.protocol.FileNames;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;

/** The options of {@code ashlar sync} that select files. They have the meaning of rsync's. */
public final class SelectionOptions {
  private SelectionOptions() {}

  public static Options addTo(Options options) {
    return options
        .addOption(
            CommandOptions.repeated(
                "exclude",
                "PATTERN",
                "skip the paths that match, such as '*.tmp', 'cache/' or '/top/**.o'"))
        .addOption(
            CommandOptions.repeated(
                "include",
                "PATTERN",
                "copy the paths that match, even if a later --exclude matches them too"))
        .addOption(
            CommandOptions.repeated(
                "exclude-from",
                "FILE",
                "read patterns for --exclude from a file, one in each line"))
        .addOption(
            CommandOptions.repeated(
                "include-from",
                "FILE",
                "read patterns for --include from a file, one in each line"))
        .addOption(
            CommandOptions.value(
                "files-from",
                "FILE",
                "copy only the paths in this list, which are relative to the source; '-' is standard input"))
        .addOption(
            "r", "recursive", false, "with --files-from, copy the whole tree of a listed directory")
        .addOption(
            CommandOptions.flag(
                "from0",
                "entries in the files of --files-from, --exclude-from and --include-from end with NUL, as from 'find -print0'"))
        .addOption("x", "one-file-system", false, "leave the contents of local mount points alone");
  }

  /** The rules in the order of the command line. */
  public static Filter filter(Invocation in) throws UsageException, IOException {
    Filter filter = new Filter();
    for (Option option : in.line().getOptions()) {
      String name = Objects.requireNonNullElse(option.getLongOpt(), "");
      if (name.equals("exclude") || name.equals("include")) {
        filter.add(option.getValue(), name.equals("include"));
      } else if (name.equals("exclude-from") || name.equals("include-from")) {
        for (String line : lines(in, name, option.getValue())) {
          if (line.isBlank() || line.startsWith("#") || line.startsWith(";")) {
            continue;
          }
          if (line.endsWith(" ") || line.endsWith("\t")) { // it would silently match nothing
            throw new UsageException(
                "--%s: the pattern '%s' ends with a space. Remove the space, or write [ ] if it belongs to the name"
                    .formatted(name, line));
          }
          filter.add(line, name.equals("include-from"));
        }
      }
    }
    return filter;
  }

  public static FileList files(Invocation in) throws UsageException, IOException {
    String file = in.text("files-from");
    return file == null
        ? FileList.EVERYTHING
        : FileList.of(lines(in, "files-from", file), in.has("r"));
  }

  /** The lines that are not empty. Names keep their bytes. */
  private static List<String> lines(Invocation in, String option, String file)
      throws UsageException, IOException {
    byte[] content;
    try {
      content =
          file.equals("-")
              ? in.terminal().in().readAllBytes()
              : Files.readAllBytes(LocalPaths.of(file));
    } catch (IOException e) {
      String reason = Program.explain(e);
      throw new UsageException(
          "--"
              + option
              + " needs a local file: "
              + (reason.contains(file) ? "" : file + ": ")
              + reason,
          e);
    }
    String bytes =
        new String(content, StandardCharsets.ISO_8859_1).replaceFirst("^\u00ef\u00bb\u00bf", "");
    if (!in.has("from0") && bytes.indexOf(0) >= 0) {
      throw new UsageException(
          "--%s: %s has NUL characters. Add --from0 if they end its lines, or else save it as UTF-8"
              .formatted(option, file));
    }
    return Stream.of(bytes.split(in.has("from0") ? "\0" : "[\r\n]", -1))
        .filter(line -> !line.isEmpty())
        .map(line -> FileNames.fromBytes(line.getBytes(StandardCharsets.ISO_8859_1)))
        .toList();
  }
}
