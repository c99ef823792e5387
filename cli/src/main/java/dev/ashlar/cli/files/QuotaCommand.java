package dev.ashlar.cli.files;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.ActionCommand;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.output.JsonOutput;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.SnapshotOperand;
import dev.ashlar.client.DirectoryQuotas;
import dev.ashlar.client.tree.QuotaLimits;
import dev.ashlar.protocol.message.TreeReply;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** {@code ashlar quota}: limits the size of directory trees. */
public final class QuotaCommand extends ActionCommand {
  private static final String NONE = "none";

  private record Listed(
      String directory,
      long bytes,
      @Nullable Long maxBytes,
      long files,
      @Nullable Long maxFiles,
      long unnamedBytes,
      long uploadBytes) {}

  public QuotaCommand() {
    super(
        "quota",
        "limit the bytes and files in a directory tree",
        """
        The byte limit counts the data in files, without holes, redundancy and snapshots. The file limit also counts
        directories and symbolic links. A change that would exceed a quota fails; a mount reports EDQUOT.
        In 'quota list', BYTES includes two other columns: UNNAMED (writes in progress, and deleted files that are
        still open) and UPLOADS (unfinished S3 uploads).
        """,
        "ashlar quota set /home/anna --bytes 100g --files 1000000",
        "ashlar quota list",
        "ashlar quota rm /home/anna");
  }

  @Override
  public List<Action> subcommands() {
    return List.of(
        Action.of(
            "set DIR",
            "set the quota of a directory; a limit that is omitted keeps its value",
            QuotaCommand::set,
            CommandOptions.value(
                "bytes", "SIZE", "maximum amount of data, such as 100g, or 'none'"),
            CommandOptions.value("files", "N", "maximum number of files, or 'none'")),
        Action.of(
            "list [DIR]",
            "list all quotas, or the quotas that apply to DIR, with their usage",
            QuotaCommand::list,
            JsonOutput.option()),
        Action.of("rm DIR", "remove the quota of a directory", QuotaCommand::remove));
  }

  @Override
  public boolean takesFileNames() {
    return true;
  }

  private static void set(Invocation in) throws UsageException, IOException {
    String path = CommandOptions.remote(in.operands().getFirst());
    if (!in.has("bytes") && !in.has("files")) {
      throw new UsageException("Give --bytes SIZE, --files N or both");
    }
    long bytes = limit(in, "bytes", Sizes::parse, "a size such as 100g");
    CommandOptions.warnOfMissingUnit(in.terminal(), in.text("bytes", NONE), bytes);
    long files = limit(in, "files", Long::parseLong, "a whole number");
    try (Connection connection = Connection.open(in)) {
      long directory = SnapshotOperand.directory(connection.fs(), path);
      Optional<TreeReply.Quota> old = QuotaLimits.own(connection.fs(), directory);
      connection
          .fs()
          .quotas()
          .set(
              directory,
              in.has("bytes") ? bytes : old.map(TreeReply.Quota::maxBytes).orElse(0L),
              in.has("files") ? files : old.map(TreeReply.Quota::maxFiles).orElse(0L));
      if (QuotaLimits.own(connection.fs(), directory)
          .filter(q ->
              (q.maxBytes() > 0 && q.used().allocatedBytes() > q.maxBytes())
                  || (q.maxFiles() > 0 && q.used().inodes() > q.maxFiles()))
          .isPresent()) {
        in.terminal()
            .err()
            .println(
                "ashlar quota: warning: "
                    + Terminal.harmless(path)
                    + " already exceeds its quota, and can only shrink");
      }
    }
  }

  /** Returns 0 for no limit. */
  private static long limit(
      Invocation in, String option, ToLongFunction<String> parser, String form)
      throws UsageException {
    String text = in.text(option, NONE).strip();
    String problem =
        "--"
            + option
            + " must be "
            + form
            + " above zero, or '"
            + NONE
            + "', but is '"
            + text
            + "'";
    try {
      if (text.equalsIgnoreCase(NONE)) {
        return 0;
      }
      long limit = parser.applyAsLong(text);
      if (limit <= 0) {
        throw new UsageException(problem);
      }
      return limit;
    } catch (IllegalArgumentException e) {
      throw new UsageException(problem, e);
    }
  }

  private static void remove(Invocation in) throws UsageException, IOException {
    String path = CommandOptions.remote(in.operands().getFirst());
    try (Connection connection = Connection.open(in)) {
      long directory = SnapshotOperand.directory(connection.fs(), path);
      if (QuotaLimits.own(connection.fs(), directory).isEmpty()) {
        throw new FailedException(path + " has no quota: see 'ashlar quota list'");
      }
      connection.fs().quotas().set(directory, 0, 0);
    }
  }

  private static Listed listed(TreeReply.Quota q, TreeReply.PendingUsage pending) {
    return new Listed(
        q.path(),
        q.used().allocatedBytes(),
        q.maxBytes() == 0 ? null : q.maxBytes(),
        q.used().inodes(),
        q.maxFiles() == 0 ? null : q.maxFiles(),
        pending.unnamedBytes(),
        pending.uploadBytes());
  }

  private static void list(Invocation in) throws UsageException, IOException {
    try (Connection connection = Connection.open(in)) {
      DirectoryQuotas quotas = connection.fs().quotas();
      List<TreeReply.Quota> all =
          in.operands().isEmpty()
              ? quotas.list()
              : quotas
                  .usage(
                      SnapshotOperand.directory(
                          connection.fs(), CommandOptions.remote(in.operands().getFirst())),
                      true)
                  .quotas();
      List<TreeReply.PendingUsage> pending = quotas.pending(all);
      JsonOutput.printTable(
          in,
          IntStream.range(0, all.size()).mapToObj(i -> listed(all.get(i), pending.get(i))).toList(),
          q -> q,
          List.of("DIRECTORY", "BYTES", "LIMIT", "FILES", "LIMIT", "UNNAMED", "UPLOADS"),
          q ->
              List.of(
                  in.terminal().printable(q.directory),
                  Sizes.human(q.bytes),
                  q.maxBytes == null ? NONE : Sizes.human(q.maxBytes),
                  Long.toString(q.files),
                  q.maxFiles == null ? NONE : q.maxFiles.toString(),
                  Sizes.human(q.unnamedBytes),
                  Sizes.human(q.uploadBytes)));
    }
  }
}
