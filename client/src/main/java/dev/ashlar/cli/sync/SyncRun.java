package dev.ashlar.cli.sync;

import dev.ashlar.cli.Progress;
import dev.ashlar.cli.internal.FileAttributes;
import dev.ashlar.cli.transfer.SyncTree;
import dev.ashlar.cli.transfer.Tasks;
import dev.ashlar.cli.transfer.TreeWalk.Node;
import dev.ashlar.protocol.NodeType;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import java.util.stream.Collectors;

/** What the parts of one pass of a {@link Sync} share. */
final class SyncRun {
  final SyncTree from;
  final SyncTree to;
  final SyncSettings settings;
  final Tasks tasks;
  final Progress progress;
  final Counts counts;
  final Safeguard safeguard;
  final Backlog backlog;
  final Impact impact = new Impact();

  /** The directories that get their attributes at the end. */
  final List<TargetDirectory> changed = new ArrayList<>();

  /** The failures of files that changed while they were read. They hold back nothing else. */
  final LongAdder changing = new LongAdder();

  SyncRun(
      SyncTree from,
      SyncTree to,
      SyncSettings settings,
      Tasks tasks,
      Progress progress,
      Counts counts,
      Safeguard safeguard) {
    this.from = from;
    this.to = to;
    this.settings = settings;
    this.tasks = tasks;
    this.progress = progress;
    this.counts = counts;
    this.safeguard = safeguard;
    backlog = new Backlog(tasks, safeguard, settings.dryRun());
  }

  /** Whether an error may have kept something of the source from arriving. */
  boolean hasFailed() {
    return tasks.failures() > changing.sum();
  }

  /** Thread-safe. */
  void vanished(Node source) {
    counts.vanished().increment();
    settings.log().accept("vanished " + source.path());
  }

  void markChanged(TargetDirectory directory) {
    if (!directory.isChanged && !settings.dryRun()) {
      directory.isChanged = true;
      changed.add(directory);
    }
  }

  /** Call it before the entries of a directory change. */
  void open(TargetDirectory directory) throws IOException {
    markChanged(directory);
    if (!directory.isWritable && !settings.dryRun()) {
      directory.isWritable = true;
      if ((directory.target.attr().mode() & 0700) != 0700) {
        to.makeWritable(directory.target);
      }
    }
  }

  /** Thread-safe. */
  FileAttributes attributes(Node source) throws IOException {
    return settings.attributes(
        source.attr(), source.type() == NodeType.SYMLINK ? Map.of() : from.xattrs(source));
  }

  /** Groups entries by their depth, the deepest first. */
  static <T> Collection<List<T>> byDepth(List<T> entries, Function<T, String> path) {
    return entries.stream()
        .collect(
            Collectors.groupingBy(
                entry ->
                    path.apply(entry).equals("/")
                        ? 0
                        : -path.apply(entry).chars().filter(c -> c == '/').count(),
                TreeMap::new,
                Collectors.toList()))
        .values();
  }
}
