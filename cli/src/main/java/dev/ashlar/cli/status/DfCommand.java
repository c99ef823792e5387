package dev.ashlar.cli.status;

import dev.ashlar.cli.ChoiceOption;
import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.protocol.internal.capacity.HistoryPeriod;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorReply;
import java.io.IOException;
import java.io.PrintStream;
import java.util.function.LongFunction;
import java.util.stream.Stream;
import org.apache.commons.cli.Options;

/** {@code ashlar df}: shows raw and usable capacity. */
public final class DfCommand extends DescribedCommand {
  public DfCommand() {
    super(
        "df [-h] [--history [--period PERIOD]] [--json]",
        "show raw and usable capacity, its history and a forecast",
        """
        'raw' counts bytes on the disks, including redundancy. 'files' counts file data: its free space
        is the amount that fits under the cluster's policy with full redundancy and without giving
        up the tolerance of a host loss. 'used' is Ashlar's own data, and 'size' is used plus free.
        SSDs have two rows of their own, without the space that they keep for journals.

        --history shows the usable capacity, what uses it, the traffic at the chunk servers and the
        rebuilds of the last day, month or year, and when the cluster will be 80% full.
        """,
        "ashlar df -h",
        "ashlar df -h --history --period year");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption("h", "human", false, "print sizes such as 1.5 TiB")
        .addOption(CommandOptions.flag("history", "show the history and the forecast"))
        .addOption(
            new ChoiceOption(
                "period",
                "PERIOD",
                "the period that --history shows: day, month (default) or year",
                Stream.of(HistoryPeriod.values()).map(HistoryPeriod::label).toList()))
        .addOption(CommandOptions.flag("json", "print one JSON object"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    in.operands(0, 0, "no operand");
    LongFunction<String> size = in.has("h") ? Sizes::human : Long::toString;
    if (in.has("history")) {
      return showHistory(in, size);
    }
    if (in.has("period")) {
      throw new UsageException("--period needs --history");
    }
    try (Connection connection = Connection.open(in)) {
      MasterReply.Space space = connection.fs().statfs();
      MonitorReply.Ssds ssds = connection.fs().admin().ssds();
      PrintStream out = in.terminal().out();
      if (in.has("json")) {
        var fields = Json.fields(space);
        fields.put("ssd", ssds.isEmpty() ? null : ssds.space());
        out.println(Json.pretty(fields));
        return ExitCode.GOOD;
      }
      String format = ssds.isEmpty() ? "%-6s" : "%-9s";
      out.printf(format + " %18s %18s %18s %5s%n", "", "size", "used", "free", "use%");
      row(out, format.formatted("raw"), space.rawBytes(), space.rawFreeBytes(), size);
      row(out, format.formatted("files"), space.usableBytes(), space.usableFreeBytes(), size);
      MasterReply.Space ssd = ssds.space();
      if (!ssds.isEmpty()) {
        row(out, format.formatted("ssd raw"), ssd.rawBytes(), ssd.rawFreeBytes(), size);
        row(out, "ssd files", ssd.usableBytes(), ssd.usableFreeBytes(), size);
      }
      out.println(
          space.files()
              + " files and directories, policy "
              + space.policy()
              + (ssds.isEmpty() ? "" : ", on SSDs " + ssd.policy()));
      return ExitCode.GOOD;
    }
  }

  private static int showHistory(Invocation in, LongFunction<String> size)
      throws UsageException, IOException {
    String name = in.text("period", HistoryPeriod.MONTH.label());
    HistoryPeriod period =
        HistoryPeriod.parse(name)
            .orElseThrow(() ->
                new UsageException("--period must be day, month or year, not '" + name + "'"));
    try (Connection connection = Connection.open(in)) {
      HistoryReport report = HistoryReport.fetch(connection.fs(), period);
      if (in.has("json")) {
        Json.printPretty(report.document(), in.terminal().out());
      } else {
        new HistoryPrinter(report, size).print(in.terminal().out());
      }
      return ExitCode.GOOD;
    }
  }

  private static void row(
      PrintStream out, String label, long all, long free, LongFunction<String> size) {
    long used = Math.max(0, all - free);
    out.printf(
        "%-6s %18s %18s %18s %4d%%%n",
        label,
        size.apply(all),
        size.apply(used),
        size.apply(free),
        all == 0 ? 0 : Math.round(100.0 * used / all));
  }
}
