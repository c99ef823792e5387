package dev.ashlar.cli.files;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.output.JsonOutput;
import dev.ashlar.cli.output.NameLines;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.FileCommand;
import dev.ashlar.cli.remote.RemoteFiles;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.cli.walk.TreeWalk;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.TreeReply;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/** {@code ashlar du}: shows the total size of directory trees. */
public final class DuCommand extends FileCommand {
  public DuCommand() {
    super(
        "du [-s] [-h] [-0|--json] [REMOTE...]",
        "show the total size of directory trees",
        """
        Sizes are file lengths in bytes, including holes and excluding redundancy; 'df' shows disk usage.
        A volume shows what it holds alone, and a volume's snapshot what removing it would free.
        /.volumes counts their shared data once.
        A file with several hard links counts once. Each clone of a file counts in full. With -s, the masters
        answer at once from their counters, which count a hard-linked file under the path that has the most quotas.
        """,
        "ashlar du -s -h /backup");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption(JsonOutput.option())
        .addOption(NameLines.option())
        .addOption("s", "summarize", false, "show only the total for each operand")
        .addOption("h", "human", false, "show sizes with units, such as 1.5 MiB");
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    NameLines.check(in);
    List<String> paths =
        CommandOptions.remotes(in.operands().isEmpty() ? List.of("/") : in.operands());
    try (Connection connection = Connection.open(in)) {
      return print(connection.files(), in, paths);
    }
  }

  public static int print(RemoteFiles files, Invocation in, List<String> paths) throws IOException {
    OperandRunner each = new OperandRunner(in, "du");
    try (Json.ArrayWriter json = JsonOutput.open(in)) {
      Sum sum = new Sum(files, in, each.tasks(), json);
      for (String path : paths) {
        each.run(path, () -> sum.operand(path));
      }
    }
    return each.exitCode();
  }

  private record Usage(String path, long bytes, long files) {}

  /** The running totals at the start of a directory. */
  private record Start(long bytes, long files, long failures, boolean operand) {}

  /** Sums the sizes in directory trees. Not thread-safe. */
  private static final class Sum implements TreeWalk.Visitor<Start> {
    private final RemoteFiles files;
    private final Invocation in;
    private final Tasks tasks;
    private final Json.@Nullable ArrayWriter json;
    private final Set<Long> hardLinked = new HashSet<>();
    private long bytes;
    private long count;

    Sum(RemoteFiles files, Invocation in, Tasks tasks, Json.@Nullable ArrayWriter json) {
      this.files = files;
      this.in = in;
      this.tasks = tasks;
      this.json = json;
    }

    void operand(String path) throws IOException {
      Attr attr = files.resolve(Paths.normalize(path), Paths.meansDirectory(path)).attr();
      Start start = new Start(bytes, count, tasks.failures(), true);
      TreeWalk.Node root = TreeWalk.Node.root(path, attr);
      TreeReply.Totals totals =
          attr.isDirectory() && in.has("s") ? files.usage(attr.inode()).totals() : null;
      if (totals != null) {
        bytes += totals.bytes();
        count += totals.files();
        if (Set.of("/", VolumeFiles.DIRECTORY).contains(Paths.normalize(path))) {
          countVolumesAsStored();
        }
      } else if (Paths.parent(Paths.normalize(path)).equals(VolumeFiles.DIRECTORY)
          && !attr.isDirectory()) {
        bytes += files.volumeBytes(Paths.name(Paths.normalize(path))).orElse(attr.size());
        count++;
      } else if (attr.isDirectory()) {
        TreeWalk.walk(files::listPresent, tasks, root, start, this);
      } else {
        entry(root, start);
      }
      print(path, start);
    }

    @Override
    public Start enter(TreeWalk.Node directory, Start parent) {
      return new Start(bytes, count, tasks.failures(), false);
    }

    @Override
    public void entry(TreeWalk.Node entry, Start parent) {
      Attr attr = entry.attr();
      if (attr.type() == FileType.FILE && (attr.links() < 2 || hardLinked.add(attr.inode()))) {
        bytes += attr.size();
        count++;
      }
    }

    @Override
    public void leave(TreeWalk.Node directory, Start start) throws IOException {
      if (Paths.normalize(directory.path()).equals(VolumeFiles.DIRECTORY)) {
        TreeReply.Totals totals = files.usage(directory.attr().inode()).totals();
        bytes =
            start.bytes
                + (totals != null
                    ? totals.allocatedBytes()
                    : files.visibleVolumeBytes().orElse(bytes - start.bytes));
      }
      if (!start.operand && !in.has("s")) {
        print(directory.path(), start);
      }
    }

    /** The lengths of the files of volumes are mostly holes, and mean nothing to users. */
    private void countVolumesAsStored() throws IOException {
      var directory =
          Calls.orNull(
              () -> files.resolve(VolumeFiles.DIRECTORY, false),
              ErrorCode.NOT_FOUND,
              ErrorCode.PERMISSION);
      if (directory != null && directory.attr().isDirectory()) {
        TreeReply.Totals totals = files.usage(directory.attr().inode()).totals();
        bytes += totals == null ? 0 : totals.allocatedBytes() - totals.bytes();
      }
    }

    private void print(String path, Start start) throws IOException {
      if (tasks.stopped() || tasks.failures() != start.failures) {
        return; // the total is incomplete
      }
      long total = bytes - start.bytes;
      if (json != null) {
        json.add(new Usage(Paths.normalize(path), total, count - start.files));
      } else {
        String size = in.has("h") ? Sizes.human(total) : Long.toString(total);
        NameLines.of(in).print(size + "\t", path);
      }
    }
  }
}
