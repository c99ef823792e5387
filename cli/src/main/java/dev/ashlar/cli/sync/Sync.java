package dev.ashlar.cli.sync;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.remote.FileAttributes;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.cli.walk.TreeWalk;
import dev.ashlar.cli.walk.TreeWalk.Node;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.access.Modes;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply.Entry;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.jspecify.annotations.Nullable;

/**
 * Makes a tree equal to another, of which one is in the cluster. It first compares the directories
 * that both have, and lists each once. When the {@link Safeguard} has seen the result, it copies,
 * and then it deletes. Memory grows with the largest directory, the changed directories, the
 * deletions and the hard links. For one thread.
 */
public final class Sync {
  private final SyncRun run;
  private final SyncSettings settings;
  private final Tasks tasks;
  private final FileSync files;
  private final Deletions deletions;

  /** The files that replace directories. */
  private final List<FileSync.Pair> afterDeletion = new ArrayList<>();

  public Sync(SyncRun run) {
    this.run = run;
    settings = run.settings;
    tasks = run.tasks;
    files = new FileSync(run);
    deletions = new Deletions(run);
  }

  /**
   * @param parent the directory of the destination; may be the destination itself if that exists
   */
  public void run(Node source, Node parent, String name, @Nullable Node old) throws IOException {
    TargetDirectory above = new TargetDirectory(null, "", null, parent, FileList.EVERYTHING);
    above.isWritable = true; // it keeps its attributes
    if (old != null && !source.attr().isDirectory()) {
      run.impact.addPresent(old.attr());
    }
    tasks.guard(source.path(), () -> visit(above, name, source, old));
    walk(source, above.waiting.remove(name));
    files.awaitComparisons();
    if (!settings.dryRun() && !tasks.stopped()) {
      run.safeguard.review(
          run.impact, !run.hasFailed() && deletions.size() <= settings.maxDeletions());
    }
    run.backlog.release();
    files.finish();
    delete(source);
    // Their times are set last, and a mode must not lock this process out of a subdirectory.
    for (List<TargetDirectory> level : SyncRun.byDepth(run.changed, directory -> directory.path)) {
      for (TargetDirectory directory : level) {
        tasks.start(directory.target.path(), () -> finish(directory));
      }
      tasks.join();
    }
    run.to.finish();
  }

  private void delete(Node source) throws IOException {
    tasks.guard("", () -> run.requireMounted(source));
    if (!run.hasFailed() && deletions.size() > settings.maxDeletions()) {
      tasks.failed(
          source.path(),
          new FailedException(
              source.path()
                  + " lacks "
                  + deletions.size()
                  + " entries of the destination: check it, or raise --max-delete"));
    }
    if (run.hasFailed()) {
      if (deletions.size() > 0) {
        run.progress.warn(
            "nothing was deleted, because of the errors above"
                + (tasks.stopped() ? ". If space is short, add --delete-before" : ""));
      }
      return;
    }
    if (deletions.size() > 0) {
      run.safeguard.check();
    }
    deletions.delete();
    for (FileSync.Pair pair : afterDeletion) {
      tasks.guard(pair.source().path(), () -> files.add(pair));
    }
    files.finish();
  }

  private void walk(Node source, @Nullable TargetDirectory top) {
    if (top == null) {
      return;
    }
    TreeWalk.walk(
        tasks,
        source,
        top,
        TreeWalk.Lister.buffered(this::list),
        new TreeWalk.Visitor<>() {
          @Override
          public void entry(Node entry, TargetDirectory directory) throws IOException {
            pair(directory, entry);
          }

          @Override
          public void listed(Node listed, TargetDirectory directory) {
            for (Node item : directory.unpaired.values()) {
              tasks.guard(item.path(), () -> deletions.consider(directory, item));
            }
            directory.unpaired.clear();
          }

          @Override
          public @Nullable TargetDirectory enter(Node child, TargetDirectory directory) {
            return directory.waiting.remove(child.name());
          }
        });
  }

  /** Lists both sides of a directory at the same time, and returns the entries of the source. */
  private List<Entry> list(Node source, TargetDirectory directory) throws IOException {
    FutureTask<List<Entry>> listing = null;
    if (!directory.isNew && directory.files.hasAllEntries()) {
      listing = new FutureTask<>(() -> run.listTarget(directory.target));
      RealWorld.INSTANCE.startLight("list", listing);
    }
    List<Entry> wanted;
    try {
      wanted = directory.files.list(run.from, source, missing -> tasks.failed("", missing));
    } catch (IOException e) {
      if (directory.path.equals("/") || !hasVanished(source, e)) {
        throw e;
      }
      run.vanished(source); // the next run deletes its copy
      return List.of();
    }
    for (Entry entry :
        listing != null
            ? await(listing)
            : directory.isNew
                ? List.<Entry>of()
                : FileList.findCopies(run.to, directory.target, wanted)) {
      directory.unpaired.put(entry.name(), directory.target.child(entry.name(), entry.attr()));
      run.impact.addPresent(entry.attr());
    }
    return wanted;
  }

  /** Each request of a listing has its own deadline. */
  private static List<Entry> await(Future<List<Entry>> listing) throws IOException {
    try {
      return listing.get();
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException cause ? cause : new IOException(e.getCause());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("Interrupted while listing a directory", e);
    }
  }

  private boolean hasVanished(Node directory, IOException failure) throws IOException {
    if (failure instanceof AshlarException known && Retry.isOutage(known)) {
      return false;
    }
    Node now = run.from.refresh(directory);
    return now == null
        || !now.attr().isDirectory()
        || now.attr().inode() != directory.attr().inode();
  }

  private void pair(TargetDirectory directory, Node source) throws IOException {
    run.backlog.releaseIfOverdue();
    String name = source.name();
    if (settings.filter().excludes(directory.child(name), source.attr().isDirectory())
        || run.from.isTemporary(name)) {
      return;
    }
    Node old = directory.unpaired.remove(name);
    run.from.requireNoVolumes(source);
    if (run.to.isReserved(directory.target, name)
        || (directory.source != null && run.from.isReserved(directory.source, name))) {
      run.progress.warn(source.path() + " was skipped: the cluster reserves its name");
    } else if (!source.attr().isDirectory() || !settings.isLoop().test(source)) {
      visit(directory, name, source, old);
    }
  }

  private void visit(TargetDirectory parent, String name, Node source, @Nullable Node old)
      throws IOException {
    if (source.type().isSpecial()) {
      run.progress.warn(
          source.path() + " was skipped: it is not a regular file, directory or symbolic link");
    } else if (source.attr().isDirectory()) {
      directory(parent, name, source, old);
    } else if (old == null || !old.attr().isDirectory()) {
      files.add(new FileSync.Pair(parent, name, source, old));
    } else if (parent.isMounted || deletions.isMountPoint(old)) {
      throw new FailedException(
          old.path()
              + " is a mounted directory, so a file cannot replace it: unmount or exclude it");
    } else if (settings.deletes() || run.to.list(old).isEmpty()) {
      deletions.add(parent, old);
      afterDeletion.add(new FileSync.Pair(parent, name, source, null));
    } else {
      throw new FailedException(
          old.path() + " is a directory with entries, and its source is none: add --delete");
    }
  }

  private void directory(TargetDirectory parent, String name, Node source, @Nullable Node old)
      throws IOException {
    boolean isTop = parent.path.isEmpty();
    String path = isTop ? "/" : parent.child(name);
    FileList wanted =
        isTop
            ? settings.files()
            : isMountPoint(source) ? FileList.NOTHING : parent.files.child(name);
    if (old != null && old.attr().isDirectory()) {
      boolean keepsAttributes = isTop && !wanted.isNamed();
      TargetDirectory directory = new TargetDirectory(parent, path, source, old, wanted);
      directory.isMounted =
          parent.isMounted || (!isTop && settings.deletes() && deletions.isMountPoint(old));
      if (keepsAttributes) {
        directory.isChanged = true; // so it never joins those that are finished
        directory.isWritable = true;
      } else if (settings.copies()
          && (!run.isSameTime(source, old) || settings.mayDiffer(source, old))) {
        run.markChanged(directory);
      }
      parent.waiting.put(name, directory);
      return;
    }
    if (old != null) {
      run.impact.addReplaced(old, source.attr());
    }
    if (!settings.copies()) {
      return;
    }
    // Nothing below it can be lost, so the comparison goes on without it.
    boolean isDeferred = !run.backlog.isReleased();
    run.backlog.add(
        source.path(),
        () -> {
          run.open(parent);
          settings.log().accept("mkdir " + path);
          if (old != null && !settings.dryRun()) {
            run.to.remove(old);
          }
          Node created = settings.dryRun() ? source : run.to.mkdir(parent.target, name);
          TargetDirectory directory = new TargetDirectory(parent, path, source, created, wanted);
          directory.isNew = true;
          run.open(directory);
          if (isDeferred) {
            walk(source, directory);
          } else {
            parent.waiting.put(name, directory);
          }
        });
  }

  private boolean isMountPoint(Node directory) throws IOException {
    try {
      return settings.oneFileSystem() && run.from.isMountPoint(directory);
    } catch (NoSuchFileException e) {
      return false; // its listing shows that it has vanished
    }
  }

  private void finish(TargetDirectory directory) throws IOException {
    Node source = directory.source;
    if (source == null || !settings.copies()) {
      return;
    }
    FileAttributes attributes;
    try {
      attributes = run.attributes(source);
    } catch (IOException e) {
      if (directory.path.equals("/") || !hasVanished(source, e)) {
        throw e;
      }
      attributes = settings.attributes(source.attr(), run.to.xattrs(directory.target));
    }
    Attr present = directory.target.attr();
    if (Modes.within(attributes.mode(), present.mode()) != attributes.mode()
        && mayHaveOwnEntries(directory)) {
      run.progress.warn(
          directory.target.path()
              + " stays less open than its source, because it may have entries that the source lacks");
      int mode = Modes.within(present.mode() & 07777, attributes.mode());
      attributes =
          new FileAttributes(
              mode, FileAttributes.ANY, FileAttributes.ANY, run.to.xattrs(directory.target));
    }
    run.to.update(directory.target, attributes, source.attr().modifiedNs());
  }

  /** The mode of such a directory may be all that keeps those entries private. */
  private boolean mayHaveOwnEntries(TargetDirectory directory) {
    return !directory.isNew
        && (directory.isProtected
            || !directory.files.hasAllEntries()
            || (deletions.size() > 0 && run.hasFailed()));
  }
}
