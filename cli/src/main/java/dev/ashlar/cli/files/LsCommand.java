package dev.ashlar.cli.files;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.output.JsonOutput;
import dev.ashlar.cli.output.ModeText;
import dev.ashlar.cli.output.NameLines;
import dev.ashlar.cli.output.Times;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.FileCommand;
import dev.ashlar.cli.remote.Place;
import dev.ashlar.cli.remote.RemoteNames;
import dev.ashlar.cli.walk.TreeWalk;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/** {@code ashlar ls}: lists directories. */
public final class LsCommand extends FileCommand {
  public LsCommand() {
    super(
        "ls [-l] [-h] [-R] [-0|--json] [--stale] [REMOTE...]",
        "list directories, sorted by name",
        """
        Without REMOTE, lists the root directory. -l shows mode, links, owner, group, size in bytes,
        modification time in the local time zone, and name. --json prints one object per entry, with its full path.
        Control characters in names are escaped, also in a pipe. -0 prints the raw bytes: with -R or several
        operands as full paths, and with -l followed by the target of a symbolic link as an entry of its own.
        """,
        "ashlar ls -l /docs",
        "ashlar ls -R /");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption(JsonOutput.option())
        .addOption(NameLines.option())
        .addOption(CommandOptions.stale())
        .addOption("l", "long", false, "show attributes")
        .addOption("R", "recursive", false, "list subdirectories recursively")
        .addOption("h", "human", false, "with -l, show sizes with units, such as 1.5 MiB");
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    NameLines.check(in);
    List<String> paths =
        CommandOptions.remotes(in.operands().isEmpty() ? List.of("/") : in.operands());
    try (Connection connection = Connection.open(in)) {
      return print(connection.names(in.has("stale")), in, paths);
    }
  }

  public static int print(RemoteNames files, Invocation in, List<String> paths) throws IOException {
    OperandRunner each = new OperandRunner(in, "ls");
    try (Json.ArrayWriter json = JsonOutput.open(in)) {
      new Listing(files, in, json).print(paths, each);
    }
    return each.exitCode();
  }

  /** Prints the output of one invocation. Not thread-safe. */
  private static final class Listing implements TreeWalk.Visitor<Attr> {
    private final RemoteNames files;
    private final Terminal terminal;
    private final Json.@Nullable ArrayWriter json;
    private final boolean attributes;
    private final boolean human;
    private final boolean recursive;
    private final NameLines lines;
    private boolean printed;
    private boolean fullPaths;

    Listing(RemoteNames files, Invocation in, Json.@Nullable ArrayWriter json) {
      this.files = files;
      this.terminal = in.terminal();
      this.json = json;
      this.lines = NameLines.of(in);
      this.attributes = in.has("l") || json != null;
      this.human = in.has("h");
      this.recursive = in.has("R");
    }

    void print(List<String> paths, OperandRunner each) {
      fullPaths = lines.raw() && (recursive || paths.size() > 1);
      List<TreeWalk.Node> directories = new ArrayList<>();
      for (String path : paths) {
        each.run(
            path,
            () -> {
              String normal = Paths.normalize(path);
              Attr attr = files.resolve(normal, !attributes || Paths.meansDirectory(path)).attr();
              if (attr.isDirectory()) {
                directories.add(TreeWalk.Node.root(path, attr));
              } else {
                line(attr, path, normal);
              }
            });
      }
      for (TreeWalk.Node directory : directories) {
        if (recursive || paths.size() > 1) {
          title(directory.path());
        }
        if (recursive) {
          TreeWalk.walk(files::list, each.tasks(), directory, directory.attr(), this);
        } else {
          each.run(directory.path(), () -> list(directory));
        }
      }
    }

    private void list(TreeWalk.Node directory) throws IOException {
      String path = Paths.normalize(directory.path());
      Iterator<MasterReply.Entry> entries = files.list(directory.attr().inode());
      while (entries.hasNext()) {
        MasterReply.Entry entry = entries.next();
        line(entry.attr(), entry.name(), Place.below(path, entry.name()));
      }
    }

    @Override
    public Attr enter(TreeWalk.Node directory, Attr parent) {
      title(directory.path());
      return directory.attr();
    }

    @Override
    public void entry(TreeWalk.Node entry, Attr parent) throws IOException {
      line(entry.attr(), entry.name(), entry.path());
    }

    private void title(String path) {
      if (json == null && !fullPaths) {
        terminal.out().println((printed ? "\n" : "") + terminal.printable(path) + ":");
        printed = true;
      }
    }

    private void line(Attr a, String name, String path) throws IOException {
      if (json != null) {
        json.add(JsonOutput.entry(path, a, a.type() == FileType.SYMLINK ? target(a) : null));
        return;
      }
      printed = true;
      String shown = fullPaths ? path : name;
      if (!attributes) {
        lines.print("", shown);
        return;
      }
      String size = human ? Sizes.human(a.size()) : Long.toString(a.size());
      String columns =
          "%s %3d %5d %5d %12s %s "
              .formatted(
                  ModeText.of(a), a.links(), a.uid(), a.gid(), size, Times.minutes(a.modifiedNs()));
      if (a.type() == FileType.SYMLINK) {
        lines.print(columns, shown, Objects.toString(target(a), "?"));
      } else {
        lines.print(columns, shown);
      }
    }

    private @Nullable String target(Attr link) throws IOException {
      return Calls.orNull(
          () -> files.readlink(link.inode()), ErrorCode.NOT_FOUND); // removed since it was listed
    }
  }
}
