package dev.ashlar.client.transfer;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.DataRange;
import dev.ashlar.client.Paths;
import dev.ashlar.client.diff.ChangedRanges;
import dev.ashlar.client.tree.OrderedTasks;
import dev.ashlar.client.tree.QuotaLimits;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply.Totals;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Sums what the records of a transfer would add to directories, as quotas count it. It applies none
 * of them. The sums are exact, except that they may be too low for files with several names.
 *
 * <p>Each amount is booked under the base path of its directory. Where that directory ends up is
 * known only after the last record. A moved directory is subtracted and added as a whole.
 */
final class QuotaEstimate implements ChangeSink, AutoCloseable {
  private static final String REMOVED = "";
  private static final int MAX_WAITING_RANGES = 64;

  /** A file with one name in the base that gets one in a directory. */
  private record Attached(String directory, Totals totals) {}

  private final AshlarFileSystem fs;
  private final BasePaths base;
  private final OrderedTasks tasks;
  private final Map<String, Totals> booked = new HashMap<>();
  private final Map<String, Attached> attached = new HashMap<>();

  /** The new directories of the objects that have lost their names, or {@link #REMOVED}. */
  private final Map<String, String> parents = new HashMap<>();

  /** The shrinkage of hard-linked files. It may count under any directory, so it applies to all. */
  private Totals anywhere = Totals.NONE;

  private String entered = "/";
  private @Nullable Update update;
  private boolean complete;

  /**
   * @param tree the top directory of the base, which may be live
   */
  QuotaEstimate(AshlarFileSystem fs, World world, long tree) {
    this.fs = fs;
    base = new BasePaths(fs, tree);
    tasks = new OrderedTasks(world);
  }

  @Override
  public void accept(Change change) throws IOException {
    switch (change) {
      case Change.Detach m -> detach(m, base.entry(m.basePath()).attr());
      case Change.Enter m -> entered = m.basePath();
      case Change.Attach m -> attach(m.basePath(), base.entry(m.basePath()).attr());
      case Change.Create _ -> book(entered, new Totals(0, 0, 0, 1));
      case Change.Update m -> update = new Update(fs, m, base.entry(m.basePath()).attr());
      case Change.Data m -> write(m.offset(), m.bytes().length, true);
      case Change.Clone m -> write(m.offset(), m.length(), true);
      case Change.Hole m -> write(m.offset(), m.length(), false);
      case Change.Close _ -> closeUpdate();
      case Change.End _ -> end();
      case Change.Header _, Change.Link _ -> {}
    }
  }

  private void book(String path, Totals amount) {
    booked.merge(path, amount, Totals::plus);
  }

  private void detach(Change.Detach m, Attr old) throws IOException {
    tasks.start(() -> {
      Totals removed = totals(old, true);
      return () -> book(Paths.parent(m.basePath()), removed.negated());
    });
    if (m.needed() || old.isDirectory()) {
      parents.put(m.basePath(), REMOVED);
    }
  }

  private void attach(String path, Attr old) throws IOException {
    if (old.isDirectory()) {
      book(entered, totals(old, false));
      parents.put(path, entered);
    } else if (old.links() == 1) {
      attached.merge(
          path,
          new Attached(entered, totals(old, false)),
          (first, _) -> new Attached("/", first.totals));
    }
  }

  /**
   * Returns the quota usage of an object of the base, including everything below it.
   *
   * @param linked whether a walk counts the files with several names
   */
  private Totals totals(Attr object, boolean linked) throws IOException {
    Totals[] sum = {QuotaLimits.charge(fs, object)};
    Totals below =
        object.isDirectory() ? fs.quotas().usage(object.inode(), true).totals() : Totals.NONE;
    if (below != null) {
      return sum[0].plus(below);
    }
    Subtrees.walk(
        Subtrees.committed(fs),
        0,
        "/",
        new MasterReply.Entry("", object),
        (_, _, entry) -> {
          Attr attr = entry.attr();
          if (linked || attr.isDirectory() || attr.links() == 1) {
            sum[0] = sum[0].plus(QuotaLimits.charge(fs, attr));
          }
          return attr.isDirectory();
        });
    return sum[0];
  }

  private void write(long offset, long length, boolean data) throws AshlarException {
    if (update == null) {
      book(entered, new Totals(0, data ? length : 0, 0, 0));
    } else {
      update.write(offset, length, data);
    }
  }

  private void closeUpdate() throws IOException {
    Update closed = update;
    update = null;
    if (closed != null) {
      tasks.start(() -> {
        long bytes = closed.growth();
        return () -> bookUpdate(closed.record.basePath(), closed.old, bytes);
      });
    }
  }

  private void bookUpdate(String path, Attr old, long bytes) {
    if (old.links() == 1) {
      book(attached.containsKey(path) ? path : Paths.parent(path), new Totals(0, bytes, 0, 0));
    } else {
      anywhere = anywhere.plus(new Totals(0, Math.min(0, bytes), 0, 0));
    }
  }

  /** Accounts for attached files: one has moved if its old name is gone, else it is a new link. */
  private void end() throws IOException {
    tasks.drain();
    attached.forEach((path, file) -> {
      if (ancestors(path).isEmpty()) {
        parents.put(path, file.directory);
        book(file.directory, file.totals);
      }
    });
    complete = true;
  }

  boolean isComplete() {
    return complete;
  }

  /** The base paths of an object and its ancestors after the transfer; empty if it is removed. */
  private Set<String> ancestors(String path) {
    Set<String> found = new HashSet<>(Set.of("/"));
    for (String at = path; !at.equals("/"); at = parents.getOrDefault(at, Paths.parent(at))) {
      if (!at.startsWith("/") || !found.add(at)) { // an invalid stream can have a cycle
        return Set.of();
      }
    }
    return found;
  }

  /** Returns the growth of the top and of each given directory that remains, by base path. */
  Map<String, Totals> of(Set<String> directories) {
    Map<String, Totals> sums = new HashMap<>(Map.of("/", anywhere));
    directories.stream()
        .filter(path -> !ancestors(path).isEmpty())
        .forEach(path -> sums.put(path, anywhere));
    booked.forEach((path, amount) ->
        ancestors(path)
            .forEach(above -> sums.computeIfPresent(above, (_, sum) -> sum.plus(amount))));
    return sums;
  }

  @Override
  public void close() {
    tasks.close();
  }

  /** An object of the base between its {@link Change.Update} and its {@link Change.Close}. */
  private static final class Update {
    final Change.Update record;
    final Attr old;
    private final ChangedRanges extents;
    private ChangedRanges.@Nullable Range extent = new ChangedRanges.Range(0, 0, false, false);
    private long counted;
    private long bytes;

    /**
     * Ranges whose old data is not yet subtracted. They wait for {@link #growth} if they are few.
     */
    private final List<DataRange> overwritten = new ArrayList<>();

    Update(AshlarFileSystem fs, Change.Update record, Attr old) {
      this.record = record;
      this.old = old;
      extents = new ChangedRanges(fs, null, old);
    }

    void write(long offset, long length, boolean data) throws AshlarException {
      bytes += data ? length : 0;
      overwritten.add(new DataRange(offset, length));
      if (overwritten.size() == MAX_WAITING_RANGES) {
        subtractOverwritten();
      }
    }

    private void subtractOverwritten() throws AshlarException {
      for (DataRange range : overwritten) {
        bytes -= oldData(range.offset(), range.end());
      }
      overwritten.clear();
    }

    /** Call once, after the last range. It may run on another thread. */
    long growth() throws AshlarException {
      subtractOverwritten();
      return bytes - oldData(record.metadata().size(), old.size());
    }

    /** Counts the data bytes of the old file in a range, except for those already counted. */
    private long oldData(long offset, long to) throws AshlarException {
      long from = Math.max(offset, counted);
      counted = Math.max(counted, to);
      long sum = 0;
      while (extent != null && from < to && old.type() == FileType.FILE) {
        sum += Math.max(0, Math.min(to, extent.end()) - Math.max(from, extent.offset()));
        if (extent.end() >= to) {
          break;
        }
        extent = extents.next();
      }
      return sum;
    }
  }
}
