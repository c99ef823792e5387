package dev.ashlar.cli.sync;

import dev.ashlar.cli.Program;
import dev.ashlar.cli.remote.FileAttributes;
import dev.ashlar.cli.transfer.SourceChangedException;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.cli.walk.TreeWalk.Node;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.jspecify.annotations.Nullable;

/**
 * Brings the files, symbolic links and hard links of a {@link Sync} up to date. Only the walking
 * thread may call it; {@link Tasks} compare and copy the files concurrently.
 */
final class FileSync {
  /** A file or symbolic link of the source, and the entry that has its place now. */
  record Pair(TargetDirectory parent, String name, Node source, @Nullable Node old) {
    String path() {
      return parent.child(name);
    }
  }

  private enum Verdict {
    UNCHANGED,
    UPDATE,
    COPY,
    /** The destination cannot be read, so nothing is lost with it. */
    REPAIR
  }

  private enum Outcome {
    KEPT,
    COPIED,
    VANISHED
  }

  /**
   * @param outcome stays incomplete after a failure
   */
  private record Judged(Pair pair, Verdict verdict, CompletableFuture<Outcome> outcome) {}

  /** The names of one file. Only the first is copied. */
  private record Links(List<Pair> names, CompletableFuture<Outcome> outcome) {}

  private final SyncRun run;
  private final Map<Object, Links> links = new LinkedHashMap<>();

  /** The results of the tasks. Each new task empties it, so it is as bounded as they are. */
  private final Queue<Judged> judged = new ConcurrentLinkedQueue<>();

  FileSync(SyncRun run) {
    this.run = run;
  }

  void add(Pair pair) throws IOException {
    Node source = pair.source;
    Node old = pair.old;
    if (!run.settings.copies()) {
      if (old != null && !(hasSameSize(source, old) && isSameTime(source, old))) {
        run.impact.addReplaced(old, source.attr()); // by the next pass
      }
      return;
    }
    Links group = new Links(new ArrayList<>(), new CompletableFuture<>());
    if (source.attr().links() > 1 && source.type() == NodeType.FILE) {
      Object identity;
      try {
        identity = run.from.identity(source);
      } catch (NoSuchFileException e) {
        run.vanished(source);
        return;
      }
      List<Pair> names = links.computeIfAbsent(identity, _ -> group).names;
      names.add(pair);
      if (names.size() > 1) {
        if (old != null && !isLinked(names.getFirst(), pair)) {
          run.impact.addReplaced(old, source.attr());
        }
        return;
      }
    }
    compare(pair, group.outcome);
  }

  private static boolean hasSameSize(Node source, Node old) {
    return old.type() == source.type() && old.attr().size() == source.attr().size();
  }

  private boolean isSameTime(Node source, Node old) {
    return run.isSameTime(source, old);
  }

  private void compare(Pair pair, CompletableFuture<Outcome> outcome) throws IOException {
    Node source = pair.source;
    Node old = pair.old;
    boolean byContent =
        run.settings.checksum()
            || source.type() == NodeType.SYMLINK
            || (old != null
                && run.to.mayRoundTimes()
                && ModificationTimes.isClamped(source.attr(), old.attr()));
    if (old == null
        || !hasSameSize(source, old)
        || run.from.isOtherVersion(source, old)
        || !(byContent || isSameTime(source, old))) {
      schedule(new Judged(pair, Verdict.COPY, outcome));
    } else if (byContent || run.settings.mayDiffer(source, old)) {
      scheduleJudged();
      start(
          pair,
          outcome,
          now -> judged.add(new Judged(now, judge(now.source, old, byContent), outcome)));
    } else {
      schedule(new Judged(pair, Verdict.UNCHANGED, outcome));
    }
  }

  /** Reads both sides, and changes nothing that a user could see. */
  private Verdict judge(Node source, Node old, boolean byContent) throws IOException {
    if (byContent) {
      byte[] wanted = digest(run.from, source);
      try {
        if (!Arrays.equals(wanted, digest(run.to, old))) {
          return Verdict.COPY;
        }
      } catch (IOException e) {
        if (e instanceof AshlarException known
            && (Retry.isOutage(known) || Retry.lacksServers(known))) {
          throw e;
        }
        run.progress.warn(
            old.path() + " cannot be read, so it is copied again: " + Program.explain(e));
        return Verdict.REPAIR;
      }
    }
    FileAttributes wanted = run.attributes(source);
    if (!isSameTime(source, old)
        || !wanted.matches(old.attr())
        || (old.type() == NodeType.FILE && !wanted.hasXattrs(run.to.xattrs(old)))) {
      // The other names of the old file must not change.
      return old.attr().links() > source.attr().links() ? Verdict.COPY : Verdict.UPDATE;
    }
    if (!run.settings.dryRun() && source.attr().changedNs() > old.attr().changedNs()) {
      var _ = // it sets the change time, so that the next run need not look
          Calls.attempt(
              () -> run.to.update(old, wanted, source.attr().modifiedNs()), ErrorCode.PERMISSION);
    }
    return Verdict.UNCHANGED;
  }

  private static byte[] digest(SyncTree tree, Node item) throws IOException {
    MessageDigest digest;
    try {
      digest = MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("Every JDK has SHA-256", e);
    }
    tree.read(
        item, Channels.newChannel(new DigestOutputStream(OutputStream.nullOutputStream(), digest)));
    return digest.digest();
  }

  /** Waits for the comparisons that have been started, and puts their changes into the backlog. */
  void awaitComparisons() throws IOException {
    run.tasks.join();
    scheduleJudged();
  }

  private void scheduleJudged() {
    for (Judged next = judged.poll(); next != null; next = judged.poll()) {
      schedule(next);
    }
  }

  private void schedule(Judged file) {
    Pair pair = file.pair;
    Node old = pair.old;
    if (file.verdict == Verdict.UNCHANGED) {
      run.counts.unchanged().increment();
      file.outcome.complete(Outcome.KEPT);
      return;
    }
    if (old != null && file.verdict == Verdict.COPY) {
      run.impact.addReplaced(old, pair.source.attr());
    }
    run.backlog.add(
        pair.source.path(),
        () -> {
          if (file.verdict != Verdict.UPDATE) {
            run.open(pair.parent);
          }
          start(
              pair,
              file.outcome,
              now -> {
                // Another file may have taken the source's name since it was judged.
                if (old != null && file.verdict == Verdict.UPDATE && now.equals(pair)) {
                  update(now, old);
                  file.outcome.complete(Outcome.KEPT);
                } else {
                  copy(now);
                  file.outcome.complete(Outcome.COPIED);
                }
              });
        });
  }

  private interface Work {
    void run(Pair pair) throws IOException;
  }

  /**
   * Starts a task that bears with a source that vanishes, or that a program replaces by a rename.
   */
  private void start(Pair pair, CompletableFuture<Outcome> outcome, Work work) throws IOException {
    run.tasks.start(
        pair.source.path(),
        () -> {
          try {
            attempt(pair, outcome, work, true);
          } catch (SourceChangedException e) {
            run.changing.increment();
            if (pair.old == null) {
              run.uncopiedNames.add(pair.name);
            }
            throw e;
          }
        });
  }

  private void attempt(Pair pair, CompletableFuture<Outcome> outcome, Work work, boolean mayRepeat)
      throws IOException {
    Node listed = pair.source;
    try {
      work.run(pair);
    } catch (IOException e) {
      if (!mayMeanReplacement(e)) {
        throw e;
      }
      Node now = run.from.refresh(listed);
      if (now == null) {
        run.vanished(listed);
        outcome.complete(Outcome.VANISHED);
      } else if (now.attr().inode() == listed.attr().inode() && now.type() == listed.type()) {
        throw e;
      } else if (mayRepeat && now.type() == listed.type() && listed.attr().links() == 1) {
        attempt(new Pair(pair.parent, pair.name, now, pair.old), outcome, work, false);
      } else {
        throw SourceChangedException.replaced(listed.path());
      }
    }
  }

  private static boolean mayMeanReplacement(IOException e) {
    return e instanceof SourceChangedException
        || e instanceof FileSystemException
        || (e instanceof AshlarException known
            && (known.code() == ErrorCode.NOT_FOUND || known.code() == ErrorCode.VERSION_GONE));
  }

  private void copy(Pair pair) throws IOException {
    run.settings.log().accept("copy " + pair.path());
    if (!run.settings.dryRun()) {
      boolean isFile = pair.source.type() == NodeType.FILE;
      run.progress.expect(isFile ? 1 : 0, isFile ? pair.source.attr().size() : 0);
      run.to.copy(
          pair.source, pair.parent.target, pair.name, pair.old, run.attributes(pair.source));
    }
    run.counts.copied().increment();
  }

  private void update(Pair pair, Node old) throws IOException {
    if (run.settings.dryRun() || setAttributes(pair.source, old)) {
      run.settings.log().accept("update " + pair.path());
      run.counts.updated().increment();
    } else {
      run.counts.unchanged().increment();
    }
  }

  /** Returns false if it had no effect, as on a file system that keeps no modes and owners. */
  private boolean setAttributes(Node source, Node old) throws IOException {
    boolean mayHaveNoEffect = run.to.mayRoundTimes() && isSameTime(source, old);
    FileAttributes before = mayHaveNoEffect ? present(old) : null;
    run.to.update(old, run.attributes(source), source.attr().modifiedNs());
    Node now = before == null ? null : run.to.refresh(old);
    return before == null
        || now == null
        || !before.matches(now.attr())
        || !before.hasXattrs(present(now).xattrs());
  }

  private FileAttributes present(Node copy) throws IOException {
    Attr attr = copy.attr();
    return new FileAttributes(
        attr.mode() & 07777,
        attr.uid(),
        attr.gid(),
        copy.type() == NodeType.FILE ? run.to.xattrs(copy) : Map.of());
  }

  /** Waits for the copies, and gives them the further names that have been found so far. */
  void finish() throws IOException {
    awaitComparisons();
    run.tasks.join();
    for (Links group : links.values()) {
      List<Pair> further = group.names.subList(1, group.outcome.isDone() ? group.names.size() : 1);
      for (Pair pair : further) {
        run.tasks.guard(
            pair.source.path(), () -> link(group.names.getFirst(), group.outcome.join(), pair));
      }
      further.clear();
    }
    awaitComparisons();
    run.tasks.join();
  }

  private static boolean isLinked(Pair first, Pair other) {
    return first.old != null
        && other.old != null
        && first.old.attr().inode() == other.old.attr().inode();
  }

  private void link(Pair first, Outcome outcome, Pair pair) throws IOException {
    if (outcome == Outcome.VANISHED) { // the next run links the remaining names
      compare(pair, new CompletableFuture<>());
      return;
    }
    if (outcome == Outcome.KEPT && isLinked(first, pair)) {
      run.counts.unchanged().increment();
      return;
    }
    run.settings.log().accept("link " + pair.path());
    run.open(pair.parent);
    try {
      if (!run.settings.dryRun() && !run.tasks.stopped()) {
        run.to.link(first.parent.target, first.name, pair.parent.target, pair.name);
      }
      run.counts.updated().increment();
    } catch (IOException e) {
      run.progress.warn(
          pair.source.path() + " becomes a copy instead of a hard link: " + e.getMessage());
      compare(pair, new CompletableFuture<>());
    }
  }
}
