package dev.ashlar.cli.sync;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.remote.FileAttributes;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.cli.walk.TreeWalk.Node;
import dev.ashlar.client.Paths;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.access.Modes;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The state that the parts of a {@link Sync} share during one pass: both trees, the options, the
 * running tasks and the counts.
 */
public final class SyncRun {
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

  /**
   * The names of those of them that have no copy. They may have been moved from another directory.
   */
  final Set<String> uncopiedNames = ConcurrentHashMap.newKeySet();

  /** The source directories from which entries have vanished. */
  private final Set<String> vanishedFrom = ConcurrentHashMap.newKeySet();

  public SyncRun(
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
    backlog =
        new Backlog(tasks, safeguard, impact, settings.dryRun() || !safeguard.needsImpactFirst());
  }

  /** Whether an error may have kept something of the source from arriving. */
  boolean hasFailed() {
    return tasks.failures() > changing.sum();
  }

  boolean isSameTime(Node source, Node old) {
    return ModificationTimes.areSame(source.attr(), old.attr(), to.mayRoundTimes());
  }

  /** Fails if the source, or a part of it with vanished files, has been unmounted. */
  void requireMounted(Node top) throws IOException {
    for (String point : from.lostMountPoints()) {
      if (Stream.concat(Stream.of(top.path()), vanishedFrom.stream())
          .anyMatch(path -> Subtrees.enclosing(path, Set.of(point)) != null)) {
        throw new FailedException(
            point + " was unmounted during the run: mount it, and run the command again");
      }
    }
  }

  /** Thread-safe. */
  void vanished(Node source) {
    vanishedFrom.add(Paths.parent(source.path()));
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
      // A directory that is to become private must be so before it gets files.
      int present = directory.target.attr().mode() & 07777;
      Node source = directory.source;
      int mode =
          source == null || !settings.copies()
              ? present
              : Modes.within(present, source.attr().mode());
      if ((mode | 0700) != present) {
        to.makeWritable(directory.target, mode);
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

  List<MasterReply.Entry> listTarget(Node directory) throws IOException {
    List<MasterReply.Entry> entries = to.list(directory);
    safeguard.noteListing(directory, entries.size());
    return entries;
  }
}
