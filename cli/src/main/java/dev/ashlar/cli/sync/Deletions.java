package dev.ashlar.cli.sync;

import dev.ashlar.cli.walk.TreeWalk;
import dev.ashlar.cli.walk.TreeWalk.Node;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Collects the entries of the destination that the source lacks, and deletes them. For one thread.
 */
final class Deletions {
  /**
   * @param directory null unless the entry is one
   */
  private record Surplus(TargetDirectory parent, Node item, @Nullable TargetDirectory directory) {}

  private final SyncRun run;
  private final List<Surplus> surplus = new ArrayList<>();
  private final List<Surplus> temporary = new ArrayList<>();

  Deletions(SyncRun run) {
    this.run = run;
  }

  int size() {
    return surplus.size();
  }

  /** Decides about an entry without a source. */
  void consider(TargetDirectory parent, Node item) throws IOException {
    if (!parent.isMounted && isCandidate(parent, item) && run.settings.deletes()) {
      add(parent, item);
    } else if (!run.to.isTemporary(item.name())) {
      parent.protect();
    }
  }

  private boolean isCandidate(TargetDirectory parent, Node item) throws IOException {
    if (run.to.isTemporary(item.name())) {
      if (run.settings.copies() || parent.source == null) { // else the next pass may resume it
        temporary.add(new Surplus(parent, item, null));
      }
      return false;
    }
    boolean isDirectory = item.attr().isDirectory();
    if (run.settings.filter().excludes(parent.child(item.name()), isDirectory)
        || run.to.isReserved(parent.target, item.name())
        || (parent.source != null && run.from.isReserved(parent.source, item.name()))
        || (isDirectory && run.settings.deletes() && isSpared(item))) {
      parent.protect();
      return false;
    }
    return true;
  }

  /** Whether nothing may be deleted below a directory. */
  boolean isMountPoint(Node directory) throws IOException {
    return run.settings.isSpared().test(directory)
        || (run.settings.oneFileSystem() && run.to.isMountPoint(directory));
  }

  private boolean isSpared(Node directory) throws IOException {
    boolean spared = isMountPoint(directory);
    if (spared) {
      run.progress.warn(directory.path() + " was not deleted: it is a mount point");
    }
    return spared;
  }

  /** Adds an entry with everything below it. */
  void add(TargetDirectory parent, Node item) {
    TargetDirectory top = addEntry(parent, item, true);
    if (top == null) {
      return;
    }
    TreeWalk.Lister<TargetDirectory> lister =
        TreeWalk.Lister.buffered((directory, _) -> run.listTarget(directory));
    TreeWalk.walk(
        run.tasks,
        item,
        top,
        lister,
        new TreeWalk.Visitor<>() {
          @Override
          public void entry(Node entry, TargetDirectory directory) throws IOException {
            run.impact.addPresent(entry.attr());
            TargetDirectory child =
                isCandidate(directory, entry) ? addEntry(directory, entry, false) : null;
            if (child != null) {
              directory.waiting.put(entry.name(), child);
            }
          }

          @Override
          public @Nullable TargetDirectory enter(Node child, TargetDirectory directory) {
            return directory.waiting.remove(child.name());
          }
        });
  }

  private @Nullable TargetDirectory addEntry(TargetDirectory parent, Node item, boolean isTop) {
    TargetDirectory directory =
        item.attr().isDirectory()
            ? new TargetDirectory(
                parent, parent.child(item.name()), null, item, FileList.EVERYTHING)
            : null;
    surplus.add(new Surplus(parent, item, directory));
    run.impact.addDeleted(item, isTop);
    return directory;
  }

  void delete() throws IOException {
    surplus.removeIf(this::mayBeOnlyCopy);
    for (Surplus entry : run.settings.dryRun() ? List.<Surplus>of() : temporary) {
      run.tasks.guard(
          entry.item.path(),
          () -> {
            run.open(entry.parent);
            run.to.remove(entry.item);
          });
    }
    for (List<Surplus> level : SyncRun.byDepth(surplus, entry -> entry.item.path())) {
      for (Surplus entry : level) {
        if ((entry.directory == null || !entry.directory.isProtected)
            && run.tasks.guard(entry.item.path(), () -> run.open(entry.parent))) {
          run.tasks.start(entry.item.path(), () -> delete(entry));
        }
      }
      run.tasks.join();
    }
  }

  private boolean mayBeOnlyCopy(Surplus entry) {
    if (entry.directory != null || !run.uncopiedNames.contains(entry.item.name())) {
      return false;
    }
    run.progress.warn(
        entry.item.path() + " was not deleted: a new file with its name could not be copied");
    entry.parent.protect();
    return true;
  }

  private void delete(Surplus entry) throws IOException {
    run.settings.log().accept("delete " + entry.parent.child(entry.item.name()));
    if (!run.settings.dryRun()) {
      run.to.remove(entry.item);
    }
    run.counts.deleted().increment();
  }
}
