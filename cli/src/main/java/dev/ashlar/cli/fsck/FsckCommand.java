package dev.ashlar.cli.fsck;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.RemoteFiles;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.io.PrintStream;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/** {@code ashlar fsck}: runs {@link Fsck} and prints its report. */
public final class FsckCommand extends DescribedCommand {

  public FsckCommand() {
    super(
        "fsck [--verify] [--json] [REMOTE]",
        "compare metadata with the blocks on all disks; changes nothing",
        """
        Reports blocks that are missing, corrupt or unreferenced, chunks without full redundancy, and files that lost data. With REMOTE, checks only that path.
        For lost data, it lists the byte ranges of each file, S3 version and volume, and the snapshots that share them.
        --verify reads every byte, checks it against the writer's checksums and compares parity with data.
        Exit code 0 only if nothing is wrong. Blocks of writes and deletions under way are counted, but are not errors.
        A large cluster needs a temporary file in $TMPDIR (default /var/tmp) of about 50 bytes per block.
        """,
        "ashlar fsck",
        "ashlar fsck --verify /backup");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption(CommandOptions.flag("verify", "read every byte, compare parity with data"))
        .addOption(CommandOptions.flag("json", "print one JSON object"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    List<String> operands = in.operands(0, 1, "at most one REMOTE");
    String path = operands.isEmpty() ? "/" : CommandOptions.remote(operands.getFirst());
    Terminal terminal = in.terminal();
    ProblemPrinter problems = new ProblemPrinter();
    try (Connection connection = Connection.open(in);
        ClusterFsck cluster = new ClusterFsck(connection.fs());
        Progress progress = Progress.start("fsck", terminal);
        Fsck fsck =
            new Fsck(
                cluster,
                progress,
                in.has("json") ? _ -> {} : p -> problems.print(p, progress::say))) {
      FsckReport report =
          fsck.run(
              Paths.normalize(path),
              operands.isEmpty() ? null : inodesBelow(fsck, connection.files(), path),
              in.has("verify"));
      progress.stage("finding the volumes with lost data");
      Iterable<VolumeLoss> losses =
          VolumeLosses.find(connection.fs(), report.damaged(), fsck, new VolumeLossLocator());
      progress.stop(); // the lists are printed while they are made
      if (in.has("json")) {
        Map<String, @Nullable Object> fields = new LinkedHashMap<>(Json.fields(report));
        Iterable<Object> damaged =
            () -> report.damaged().stream().<Object>map(DamagedFile::json).iterator();
        fields.put("damaged", damaged);
        fields.put("volumes", losses);
        fields.put("changedSinceBackup", RollbackFindings.changed(connection.fs()));
        Json.printPretty(fields, terminal.out());
      } else {
        problems.printOmitted(report.counts(), progress::say);
        LossPrinter printer = new LossPrinter(terminal.out());
        for (DamagedFile file : report.damaged()) {
          printer.print(file, each -> !VolumeLosses.describes(each));
        }
        losses.forEach(printer::print);
        printer.printAdvice(report, fsck.hasAcceptedLosses());
        printer.printTotal(
            fsck.distinctBytes(
                visitor -> report.damaged().forEach(file -> file.pieces().forEach(visitor))));
        print(report, terminal.out());
        RollbackFindings.print(connection.fs(), report, terminal.out());
      }
      return report.clean() ? ExitCode.GOOD : ExitCode.FAILED;
    }
  }

  static void print(FsckReport r, PrintStream out) {
    out.printf(
        "checked     %s, %s, in %s; %s on disks%n",
        Plural.of(r.files(), "file"),
        Sizes.human(r.bytes()),
        Plural.of(r.chunks(), "chunk"),
        Plural.of(r.blocks(), "block"));
    if (r.verified()) {
      out.printf(
          "verified    %d chunks, %s read, parity compared with data%n",
          r.verifiedChunks(), Sizes.human(r.verifiedBytes()));
    }
    if (r.staged() + r.pendingDeletion() > 0) {
      out.printf(
          "under way   %d blocks of writes, %d of deletions%n", r.staged(), r.pendingDeletion());
    }
    String counts =
        r.counts().entrySet().stream()
            .map(e -> e.getValue() + " " + e.getKey().name().toLowerCase(Locale.ROOT))
            .collect(Collectors.joining(", "));
    out.println(r.clean() ? "clean" : "problems    " + counts);
  }

  /** The inodes of the files at and below a path. */
  public static LongPredicate inodesBelow(Fsck fsck, RemoteFiles files, String path)
      throws IOException {
    return inodesBelow(fsck, files, List.of(files.resolve(Paths.normalize(path), true).attr()));
  }

  public static LongPredicate inodesBelow(Fsck fsck, RemoteFiles files, List<Attr> tops) {
    return fsck.select(inodes -> tops.forEach(top -> collect(files, top, inodes)));
  }

  private static void collect(RemoteFiles files, @Nullable Attr attr, LongConsumer inodes) {
    if (attr == null || attr.type() == FileType.SYMLINK) {
      return;
    }
    if (!attr.isDirectory()) {
      inodes.accept(attr.inode());
      return;
    }
    Iterator<MasterReply.Entry> entries = files.listPresent(attr.inode());
    while (entries.hasNext()) {
      collect(files, entries.next().attr(), inodes);
    }
  }
}
