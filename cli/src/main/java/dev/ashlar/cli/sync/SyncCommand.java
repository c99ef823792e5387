package dev.ashlar.cli.sync;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.LocalPaths;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.output.NameLines;
import dev.ashlar.cli.remote.ClusterFiles;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.transfer.Get;
import dev.ashlar.cli.transfer.OwnMounts;
import dev.ashlar.cli.transfer.Put;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.cli.walk.TreeWalk.Node;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Paths;
import dev.ashlar.client.StageOptions;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.linux.Libc;
import dev.ashlar.linux.Programs;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.function.IntPredicate;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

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
      boolean dryRun,
      long vanished,
      @Nullable String snapshot) {}

  /**
   * The operands as they were found.
   *
   * @param parent the directory that has or gets the destination; may be the destination itself
   * @param old null if the destination does not exist yet
   */
  private record Ends(Node source, Node parent, String name, @Nullable Node old) {
    String targetPath() {
      return old != null ? old.path() : Subtrees.child(parent.path(), name);
    }

    Safeguard.Scope scope(@Nullable AshlarFileSystem fs) {
      return old != null && source.attr().isDirectory()
          ? new Safeguard.Scope(fs, old, "", source.path())
          : new Safeguard.Scope(fs, parent, name, source.path());
    }
  }

  public SyncCommand() {
    super(
        "sync [OPTIONS] (LOCAL :REMOTE | :REMOTE LOCAL)",
        "synchronise a directory tree to or from the cluster, like rsync",
        """
        The second directory gets the contents of the first, and is created if it is missing. A colon marks the one in
        the cluster, which is the second by default. Unlike in rsync, a final slash makes no difference:
          ashlar sync photos :/backup/photos     is  rsync -aHAX photos/ host:/backup/photos
          ashlar sync photos :/backup/           is  rsync -aHAX photos/ host:/backup/ (there is no /backup/photos)
        A file is copied if its size or its modification time differs. Links, holes, modes, times, ACLs, user.*
        attributes and your groups are preserved, and owners for root. An interrupted run continues where it stopped.
        A file that vanishes is no error, and one that is being written fails alone. After other errors, nothing is deleted.
        A run that deletes in the cluster, or replaces more than a tenth of a directory there, first takes a safety
        snapshot, and prints the command that undoes it. If there can be none, as in a local directory, a run that would
        destroy most of its destination needs --yes. On a terminal, it asks instead.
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
    return SelectionOptions.addTo(ClusterOptions.all())
        .addOption(
            "c",
            "checksum",
            false,
            "compare the contents of files of equal size, and not their times")
        .addOption(
            CommandOptions.flag(
                "delete",
                "after copying, delete the files that the source does not have, unless they are excluded"))
        .addOption(
            CommandOptions.flag(
                "delete-before",
                "like --delete, but before copying; deletes nothing if a directory cannot be listed"))
        .addOption(
            CommandOptions.value(
                "max-delete",
                "N",
                "fail, and delete nothing, if more than N entries would be deleted"))
        .addOption(
            CommandOptions.flag(
                "no-snapshot", "take no safety snapshot, so that the space is freed at once"))
        .addOption("y", "yes", false, "go on even if most of the destination is lost for good")
        .addOption("n", "dry-run", false, "list the changes, and make none")
        .addOption("v", "verbose", false, "list the changes")
        .addOption(NameLines.option())
        .addOption(
            CommandOptions.value(
                "bwlimit",
                "RATE",
                "bytes per second, such as 10MiB; without a unit, KiB per second"))
        .addOption(
            CommandOptions.value(
                "parallel", "N", "large files to copy in parallel (default " + PARALLEL + ")"))
        .addOption(
            CommandOptions.flag(
                "json", "print the summary as JSON, and the changes on standard error"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    NameLines.check(in);
    List<String> operands = in.operands(2, 2, "a source and a destination");
    boolean down = operands.getFirst().startsWith(REMOTE);
    String local = operands.get(down ? 1 : 0);
    String remote =
        CommandOptions.remote(operands.get(down ? 0 : 1).replaceFirst("^" + REMOTE + "(?!/)", ""));
    if (local.isEmpty() || local.startsWith(REMOTE)) {
      throw new UsageException(
          "One operand must be a local path. Within the cluster, use 'ashlar cp'");
    }
    String absolute =
        LocalPaths.text(LocalPaths.of(local).toAbsolutePath())
            + (down && local.endsWith("/") ? "/" : "");
    Filter filter = SelectionOptions.filter(in);
    FileList list = SelectionOptions.files(in);
    int parallel = in.integer("parallel", PARALLEL, 1, MAX_PARALLEL);
    int maxDeletions = in.integer("max-delete", Integer.MAX_VALUE, 0, Integer.MAX_VALUE);
    long rate = rate(in.text("bwlimit", "0"));
    Counts counts = new Counts();
    Summary summary;
    try (Connection connection = Connection.open(in);
        Progress progress = Progress.start("sync", in.terminal())) {
      progress.limit(rate);
      if (down) {
        connection.fs().snapshots().pinExisting();
      }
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
      OwnMounts mounts = OwnMounts.of(connection.fs(), Connection.config(in).masters());
      Safeguard safeguard = null;
      try (Get get = new Get(files, tasks, progress)) {
        SyncTree here = new LocalSyncTree(get, tasks, progress);
        SyncTree there =
            new ClusterSyncTree(
                files, new Put(files, tasks, parallel, progress, StageOptions.DEFAULT), tasks);
        SyncTree from = down ? there : here;
        SyncTree to = down ? here : there;
        for (boolean copies :
            in.has("delete-before") && !in.has("n") ? List.of(false, true) : List.of(true)) {
          Ends ends = find(from, down ? remote : absolute, to, down ? absolute : remote);
          if (in.has("files-from") && !ends.source.attr().isDirectory()) {
            throw new FailedException(
                "With --files-from, the source must be a directory, but "
                    + ends.source.path()
                    + " is none");
          }
          if (safeguard == null) {
            safeguard = new Safeguard(in, progress, ends.scope(down ? null : connection.fs()));
          }
          var settings =
              new SyncSettings(
                  copies,
                  in.has("delete") || in.has("delete-before"),
                  maxDeletions,
                  in.has("c"),
                  in.has("n"),
                  in.has("x"),
                  owners,
                  groups,
                  down && !owners ? 01777 : 07777, // a set-ID program would run as this user
                  filter,
                  list,
                  down
                      ? mounts.loopsOfDownload(
                          ends.source.path(), LocalPaths.of(ends.targetPath()), progress)
                      : mounts.loopsOfUpload(ends.source.path(), ends.targetPath(), progress),
                  directory -> down && mounts.isMountPoint(directory.path()),
                  line -> log(in, progress, line));
          new Sync(new SyncRun(from, to, settings, tasks, progress, counts, safeguard))
              .run(ends.source, ends.parent, ends.name, ends.old);
        }
        if (tasks.lackedSpace()) {
          Objects.requireNonNull(safeguard).adviseOnSpace();
        }
        var _ = tasks.require(Objects.requireNonNull(safeguard)::check);
      } finally {
        if (safeguard != null) {
          safeguard.close();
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
              in.has("n"),
              counts.vanished().sum(),
              Objects.requireNonNull(safeguard).snapshot());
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

  private static Ends find(SyncTree from, String sourcePath, SyncTree to, String targetPath)
      throws IOException {
    Node source = from.find(sourcePath);
    if (source == null) {
      throw new FailedException(
          sourcePath
              + " does not exist"
              + (from instanceof LocalSyncTree
                  ? " on this host. A colon marks a source in the cluster"
                  : " in the cluster"));
    }
    Node old = to.find(targetPath);
    if (old != null && old.attr().isDirectory() && !source.attr().isDirectory()) {
      String name = Paths.name(Paths.normalize(sourcePath));
      return new Ends(source, old, name, to.lookup(old, name));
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
    Node parent = to.find(Paths.parent(path));
    if (parent == null || !parent.attr().isDirectory()) {
      throw new FailedException(
          "There is no directory " + Paths.parent(path) + ": create it first");
    }
    return new Ends(source, parent, Paths.name(path), old);
  }

  private static void log(Invocation in, Progress progress, String line) {
    if (in.has("v") || in.has("n")) {
      if (in.has("json")) {
        progress.say(line);
      } else {
        NameLines.of(in).print("", line);
      }
    }
  }

  private static void print(Invocation in, Summary s) throws IOException {
    if (in.has("json")) {
      in.terminal().out().println(Json.compact(s));
      return;
    }
    (NameLines.of(in).raw() ? in.terminal().err() : in.terminal().out())
        .printf(
            "%s%d copied, %d updated, %d deleted, %d unchanged, %s%s; %s transferred.%n",
            s.dryRun ? "Dry run: " : "",
            s.copied,
            s.updated,
            s.deleted,
            s.unchanged,
            s.vanished == 0 ? "" : s.vanished + " vanished, ",
            Plural.of(s.errors, "error"),
            Sizes.human(s.bytes));
  }
}
