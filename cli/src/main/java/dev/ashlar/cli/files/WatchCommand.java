package dev.ashlar.cli.files;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.client.ChangeWatcher;
import dev.ashlar.client.FileChange;
import dev.ashlar.client.Paths;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Predicate;
import org.apache.commons.cli.Options;

/** watch: prints changes as JSON lines. */
public final class WatchCommand extends DescribedCommand {
  private static final Duration POLL = Duration.ofMinutes(1);

  public WatchCommand() {
    super(
        "watch [--shallow] [--count N] REMOTE",
        "print a JSON line for each change to a file or directory tree",
        """
        Fields: event, path, inode, directory, time. Events: created, deleted, moved_from,
        moved_to, modified, attributes, and gap: changes may have been missed, so rescan.
        A file is watched by name, also after it was replaced. A directory is followed through
        renames, and the command ends when it is deleted.
        A line on standard error says when the watch has started. The watch continues after an outage.
        """,
        "ashlar watch /docs",
        "ashlar watch --count 1 /etc/app.conf");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption(CommandOptions.flag("shallow", "ignore changes inside subdirectories"))
        .addOption(CommandOptions.value("count", "N", "exit after N events"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    String path =
        Paths.normalize(CommandOptions.remote(in.operands(1, 1, "one REMOTE").getFirst()));
    long count = in.has("count") ? in.integer("count", 1, 1, Integer.MAX_VALUE) : Long.MAX_VALUE;
    try (Connection connection = Connection.open(in);
        PosixFileSystem posix = new PosixFileSystem(connection.fs())) {
      MasterReply.Resolved target = connection.fs().resolve(path);
      boolean isDirectory = target.attr().isDirectory();
      // A file is watched through its parent, so that the watch survives its replacement.
      long watchedDirectory = isDirectory ? target.attr().inode() : target.parent();
      ChangeWatcher.Scope scope =
          isDirectory && !in.has("shallow")
              ? ChangeWatcher.Scope.TREE
              : ChangeWatcher.Scope.DIRECTORY;
      try (ChangeWatcher watcher = posix.watch(watchedDirectory, scope, /* includeOwn= */ true)) {
        connection.beforeStop(watcher::close);
        in.terminal().err().println("ashlar watch: watching " + Terminal.harmless(path));
        print(
            watcher,
            watchedDirectory,
            change ->
                isDirectory
                    || (change.parent() == watchedDirectory && change.name().equals(target.name())),
            count,
            in.terminal().out());
      }
    }
    return ExitCode.GOOD;
  }

  private static void print(
      ChangeWatcher watcher,
      long watchedDirectory,
      Predicate<FileChange> wanted,
      long count,
      PrintStream out)
      throws AshlarException {
    long printed = 0;
    while (watcher.isOpen() && !out.checkError()) { // which also flushes
      for (FileChange change : next(watcher)) {
        if (change.kind() == FileChange.Kind.GAP || wanted.test(change)) {
          out.println(line(change));
          printed++;
        }
        if (printed == count
            || (change.kind() == FileChange.Kind.DELETED && change.inode() == watchedDirectory)) {
          return;
        }
      }
    }
  }

  private static List<FileChange> next(ChangeWatcher watcher) throws AshlarException {
    try {
      return watcher.poll(POLL);
    } catch (AshlarException e) {
      if (!Retry.isOutage(e) || Thread.currentThread().isInterrupted()) {
        throw e;
      }
      return List.of();
    }
  }

  private static String line(FileChange change) {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("event", change.kind().name().toLowerCase(Locale.ROOT));
    if (change.kind() != FileChange.Kind.GAP) {
      fields.put("path", change.path());
      fields.put("inode", change.inode());
      fields.put("directory", change.directory());
    }
    fields.put("time", Instant.EPOCH.plusNanos(change.timeNs()).toString());
    return Json.compact(fields);
  }
}
