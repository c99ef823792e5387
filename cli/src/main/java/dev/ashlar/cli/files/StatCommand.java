package dev.ashlar.cli.files;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.output.JsonOutput;
import dev.ashlar.cli.output.ModeText;
import dev.ashlar.cli.output.Times;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.FileCommand;
import dev.ashlar.cli.remote.RemoteNames;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import java.io.IOException;
import java.io.PrintStream;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/** {@code ashlar stat}: shows a file's attributes, policy and block locations. */
public final class StatCommand extends FileCommand {
  public StatCommand() {
    super(
        "stat [-L] [--json] [--stale] REMOTE...",
        "show attributes, policy, chunks and block locations",
        "",
        "ashlar stat /docs/report.pdf");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption(JsonOutput.option())
        .addOption(CommandOptions.stale())
        .addOption("L", "dereference", false, "follow symbolic links");
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    List<String> paths =
        CommandOptions.remotes(in.operands(1, Integer.MAX_VALUE, "at least one REMOTE"));
    try (Connection connection = Connection.open(in);
        Json.ArrayWriter json = JsonOutput.open(in)) {
      OperandRunner each = new OperandRunner(in, name());
      for (String path : paths) {
        each.run(
            path, () -> show(connection.fs(), connection.names(in.has("stale")), path, in, json));
      }
      return each.exitCode();
    }
  }

  private static void show(
      AshlarFileSystem fs,
      RemoteNames names,
      String path,
      Invocation in,
      Json.@Nullable ArrayWriter json)
      throws IOException {
    Attr a = names.resolve(Paths.normalize(path), in.has("L") || Paths.meansDirectory(path)).attr();
    if (json == null) {
      print(fs, names, path, a, in);
      return;
    }
    String target = a.type() == FileType.SYMLINK ? names.readlink(a.inode()) : null;
    Map<String, @Nullable Object> fields = JsonOutput.entry(Paths.normalize(path), a, target);
    fields.put("layout", showsLayout(a, in) ? FileLayout.read(fs, a) : null);
    json.add(fields);
  }

  /** Only the leader knows the locations of blocks. */
  private static boolean showsLayout(Attr a, Invocation in) {
    return a.nodeType() == NodeType.FILE && !in.has("stale");
  }

  private static void print(
      AshlarFileSystem fs, RemoteNames names, String path, Attr a, Invocation in)
      throws IOException {
    PrintStream out = in.terminal().out();
    String target =
        a.type() == FileType.SYMLINK
            ? " -> " + in.terminal().printable(names.readlink(a.inode()))
            : "";
    out.println("  name " + in.terminal().printable(path) + target);
    out.println(
        "  type "
            + a.nodeType().name().toLowerCase(Locale.ROOT)
            + ", inode "
            + a.inode()
            + (a.nodeType().isDevice() ? ", device number " : ", version ")
            + a.version()
            + ", links "
            + a.links());
    out.println(
        "  size "
            + a.size()
            + (a.isDirectory() ? " entries" : " bytes (" + Sizes.human(a.size()) + ")"));
    out.printf(
        "  mode %s (%04o), owner %d, group %d%n",
        ModeText.of(a), a.mode() & ~NodeType.MASK, a.uid(), a.gid());
    out.println("access " + Times.exact(a.accessedNs()));
    out.println("modify " + Times.exact(a.modifiedNs()));
    out.println("change " + Times.exact(a.changedNs()));
    if (a.type() == FileType.SYMLINK || a.nodeType().isSpecial()) {
      return;
    }
    out.println("policy " + (a.policy().isEmpty() ? "inherited" : a.policy()));
    if (showsLayout(a, in)) {
      FileLayout.read(fs, a).print(out);
    }
  }
}
