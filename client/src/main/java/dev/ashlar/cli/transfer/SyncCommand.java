package dev.ashlar.cli.transfer;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.internal.CommandOptions;
import dev.ashlar.cli.internal.DescribedCommand;
import dev.ashlar.cli.posix.LocalPaths;
import dev.ashlar.cli.remote.ClusterFiles;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.transfer.SyncTree.Item;
import dev.ashlar.client.Paths;
import dev.ashlar.client.StageOptions;
import dev.ashlar.linux.Libc;
import dev.ashlar.linux.Programs;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.util.List;
import java.util.function.IntPredicate;
import org.apache.commons.cli.Options;

/** {@code ashlar sync}: brings a tree up to date, in the cluster or from it. */
public final class SyncCommand extends DescribedCommand {
  /** As in fstab, it marks a path in the cluster. */
  private static final String REMOTE = ":";

  private static final int PARALLEL = 16;
  private static final int MAX_PARALLEL = 256;
  private static final int SMALL_PER_LARGE = 8;

  private record Summary(
      long copied,
      long bytes,
      long updated,
      long deleted,
      long unchanged,
      long errors,
      boolean dryRun) {}

  public SyncCommand() {
    super(
        "sync [OPTIONS] (LOCAL :REMOTE | :REMOTE LOCAL)",
        "bring a tree up to date, in the cluster or from it",
        """
        The second directory gets the contents of the first, and is created if it is missing. A colon marks the one in
        the cluster, which is the second by default. A file is copied if its size or its modification time differs.
        Links, holes, modes, times, ACLs, user.* attributes and your groups are preserved, and owners for root. Nothing
        is deleted after an error. An interrupted run continues where it stopped, also within a large file.
        """,
        "ashlar sync photos :/backup/photos --delete --exclude '*.tmp'",
        "ashlar sync :/backup/photos restored");
  }

  @Override
  public boolean takesFileNames() {
    return true;
  }

  @Override
  public Options options() {
    return Connection.options()
        .addOption(
            "c",
            "checksum",
            false,
            "compare the contents of files of equal size, and not their times")
        .addOption(
            CommandOptions.flag(
                "delete", "at the end, delete what the source lacks, unless it is excluded"))
        .addOption(
            CommandOptions.flag(
                "delete-before", "delete it first, unless a directory cannot be listed"))
        .addOption(
            CommandOptions.value(
                "max-delete", "N", "fail, and delete nothing, if more than N entries would go"))
        .addOption(
            CommandOptions.repeated(
                "exclude",
                "PATTERN",
                "leave out what matches, such as '*.tmp', 'cache/' or '/top/**.o'"))
        .addOption("n", "dry-run", false, "list the changes, and make none")
        .addOption("v", "verbose", false, "list the changes")
        .addOption(
            CommandOptions.value(
                "bwlimit", "RATE", "bytes per second, such as 10m; without a unit, KiB per second"))
        .addOption(
            CommandOptions.value(
                "parallel", "N", "large files to copy in parallel (default " + PARALLEL + ")"))
        .addOption(
            CommandOptions.flag(
                "json", "print the summary as JSON, and the changes on standard error"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    List<String> operands = in.operands(2, 2, "a source and a destination");
    boolean down = operands.getFirst().startsWith(REMOTE);
    String local = operands.get(down ? 1 : 0);
    String remote =
        CommandOptions.remote(operands.get(down ? 0 : 1).replaceFirst("^" + REMOTE, ""));
    if (local.isEmpty() || local.startsWith(REMOTE)) {
      throw new UsageException(
          "One operand must be a local path. Within the cluster, use 'ashlar cp'");
    }
    String absolute =
        LocalPaths.text(LocalPaths.of(local).toAbsolutePath())
            + (down && local.endsWith("/") ? "/" : "");
    Excludes excludes =
        new Excludes(in.has("exclude") ? List.of(in.line().getOptionValues("exclude")) : List.of());
    int parallel = in.integer("parallel", PARALLEL, 1, MAX_PARALLEL);
    int maxDeletions = in.integer("max-delete", Integer.MAX_VALUE, 0, Integer.MAX_VALUE);
    long rate = rate(in.text("bwlimit", "0"));
    Sync.Counts counts = new Sync.Counts();
    Summary summary;
    try (Connection connection = Connection.open(in);
        Progress progress = Progress.start("sync", in.terminal())) {
      progress.limit(rate);
      ClusterFiles files = new ClusterFiles(connection.fs());
      Tasks tasks =
          new Tasks(
              down ? parallel : parallel * SMALL_PER_LARGE,
              sentence -> progress.say("ashlar sync: " + sentence));
      Credentials credentials = connection.fs().credentials();
      Caller caller = down || credentials == null ? null : Caller.of(credentials.identity());
      boolean isLimited = caller != null && caller.uid() != 0;
      boolean owners = Libc.isRoot() && !isLimited;
      IntPredicate groups =
          owners ? _ -> true : caller != null && isLimited ? caller::isMember : localGroups();
      try (Get get = new Get(files, tasks, progress)) {
        SyncTree here = new LocalSyncTree(get, progress);
        SyncTree there =
            new ClusterSyncTree(
                files,
                new Put(files, tasks, parallel, progress, StageOptions.DEFAULT),
                new RemoteTree(files, tasks, new Targets(List.of())));
        for (boolean copies :
            in.has("delete-before") && !in.has("n") ? List.of(false, true) : List.of(true)) {
          var settings =
              new Sync.Settings(
                  copies,
                  in.has("delete") || in.has("delete-before"),
                  maxDeletions,
                  in.has("c"),
                  in.has("n"),
                  owners,
                  groups,
                  down && !owners ? 01777 : 07777, // a set-ID program would run as this user
                  excludes,
                  line -> log(in, progress, line));
          SyncTree from = down ? there : here;
          SyncTree to = down ? here : there;
          start(
              new Sync(from, to, settings, tasks, progress, counts),
              from,
              down ? remote : absolute,
              to,
              down ? absolute : remote);
        }
      }
      summary =
          new Summary(
              counts.copied().sum(),
              progress.transferredBytes(),
              counts.updated().sum(),
              counts.deleted().sum(),
              counts.unchanged().sum(),
              tasks.failures(),
              in.has("n"));
    }
    print(in, summary);
    return summary.errors == 0 ? ExitCode.GOOD : ExitCode.FAILED;
  }

  private static IntPredicate localGroups() throws IOException {
    List<String> ids = List.of(Programs.output("id", "-G").strip().split(" ", -1));
    return gid -> ids.contains(Integer.toUnsignedString(gid));
  }

  private static long rate(String text) throws UsageException {
    try {
      return Sizes.parse(text.matches("[\\d.]+") ? text + "k" : text);
    } catch (IllegalArgumentException e) {
      throw new UsageException("--bwlimit: " + e.getMessage(), e);
    }
  }

  private static void start(
      Sync sync, SyncTree from, String sourcePath, SyncTree to, String targetPath)
      throws IOException {
    Item source = from.find(sourcePath);
    if (source == null) {
      throw new FailedException(
          sourcePath
              + " does not exist"
              + (from instanceof LocalSyncTree
                  ? " on this host. A colon marks a source in the cluster"
                  : " in the cluster"));
    }
    Item old = to.find(targetPath);
    if (old != null && old.attr().isDirectory() && !source.attr().isDirectory()) {
      String name = Paths.name(Paths.normalize(sourcePath));
      sync.run(
          source,
          old,
          name,
          to.list(old).stream().filter(item -> item.name().equals(name)).findAny().orElse(null));
      return;
    }
    if (old != null
        && !old.attr().isDirectory()
        && (source.attr().isDirectory() || old.type().isSpecial())) {
      throw new FailedException(targetPath + " is not a directory");
    }
    if (!source.attr().isDirectory() && targetPath.endsWith("/")) {
      throw new FailedException("There is no directory " + targetPath + ": create it first");
    }
    String path = old == null ? Paths.normalize(targetPath) : old.path();
    Item parent = to.find(Paths.parent(path));
    if (parent == null || !parent.attr().isDirectory()) {
      throw new FailedException(
          "There is no directory " + Paths.parent(path) + ": create it first");
    }
    sync.run(source, parent, Paths.name(path), old);
  }

  private static void log(Invocation in, Progress progress, String line) {
    if (in.has("v") || in.has("n")) {
      if (in.has("json")) {
        progress.say(line);
      } else {
        in.terminal().out().println(in.terminal().printable(line));
      }
    }
  }

  private static void print(Invocation in, Summary s) throws IOException {
    if (in.has("json")) {
      in.terminal().out().println(Json.compact(s));
      return;
    }
    in.terminal()
        .out()
        .printf(
            "%s%d copied, %d updated, %d deleted, %d unchanged, %s; %s transferred.%n",
            s.dryRun ? "Dry run: " : "",
            s.copied,
            s.updated,
            s.deleted,
            s.unchanged,
            Plural.of(s.errors, "error"),
            Sizes.human(s.bytes));
  }
}
