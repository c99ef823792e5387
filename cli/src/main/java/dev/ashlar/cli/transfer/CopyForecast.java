package dev.ashlar.cli.transfer;

import dev.ashlar.cli.remote.Destination;
import dev.ashlar.cli.remote.Place;
import dev.ashlar.cli.remote.RemoteFiles;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.cli.walk.TreeWalk;
import dev.ashlar.cli.walk.TreeWalk.Node;
import dev.ashlar.client.tree.QuotaLimits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply.Entry;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeReply.Totals;
import java.io.IOException;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Checks before a put or cp changes anything that its result fits the quotas. Sources that the copy
 * will skip are not counted. Without a quota at the target, no source is read.
 */
final class CopyForecast {
  /** The file system from which a copy reads. */
  interface Source {
    /** The quota usage of an entry's copy, excluding children. Only an upper bound unless exact. */
    Totals charge(Node entry, boolean exact) throws IOException;

    /** The totals below a directory, if they are known without a walk. */
    default @Nullable Totals below(Node directory) throws IOException {
      return null;
    }

    /** Reports the entries that it cannot examine to {@code tasks}. */
    Stream<Entry> list(Node directory, Tasks tasks) throws IOException;
  }

  /** Finds the source of an operand, and passes it to the forecast. */
  interface Operands {
    void add(String operand, CopyForecast forecast) throws IOException;
  }

  /**
   * @param target null if the copy creates it
   */
  private record Directory(@Nullable Attr target, List<TreeReply.Quota> quotas) {}

  private final RemoteFiles files;
  private final boolean replace;

  /** If false, every source counts as new under every quota, which avoids a lookup per file. */
  private final boolean exact;

  private final List<TreeReply.Quota> top;
  private final Map<Long, Totals> growth = new HashMap<>();

  /** The size of the sources that are large enough to have left a part. */
  private long resumableBytes;

  /** Drops failures, which the copy itself reports. */
  private final Tasks tasks = new Tasks(1, _ -> {});

  private CopyForecast(
      RemoteFiles files, boolean replace, boolean exact, List<TreeReply.Quota> top) {
    this.files = files;
    this.replace = replace;
    this.exact = exact;
    this.top = top;
  }

  /**
   * @param replace whether existing files are replaced
   */
  static void require(
      RemoteFiles files,
      List<String> sources,
      Targets targets,
      Destination to,
      boolean replace,
      Operands operands)
      throws IOException {
    Attr into = to.directory();
    long directory = into != null ? into.inode() : Objects.requireNonNull(to.place()).parent();
    List<TreeReply.Quota> all = files.quotas();
    List<TreeReply.Quota> above = files.usage(directory).quotas();
    String inside = Place.below(to.directoryPath(), "");
    Map<Long, TreeReply.Quota> byDirectory = new LinkedHashMap<>();
    Stream.concat(
            above.stream(),
            all.stream().filter(quota -> into != null && quota.path().startsWith(inside)))
        .forEach(quota -> byDirectory.putIfAbsent(quota.directory(), quota));
    List<TreeReply.Quota> affected = List.copyOf(byDirectory.values());
    if (affected.isEmpty()) {
      return;
    }
    // Sources that share a target would count twice in one sum.
    for (List<String> summed :
        targets.mayCollide() ? sources.stream().map(List::of).toList() : List.of(sources)) {
      try {
        new CopyForecast(files, replace, false, affected).requireRoom(summed, operands, affected);
      } catch (AshlarException perhaps) {
        new CopyForecast(files, replace, true, above).requireRoom(summed, operands, affected);
      }
    }
  }

  private void requireRoom(List<String> sources, Operands operands, List<TreeReply.Quota> quotas)
      throws AshlarException {
    for (String source : sources) {
      if (!tasks.stopped()) {
        tasks.guard("", () -> operands.add(source, this));
      }
    }
    for (TreeReply.Quota quota : quotas) {
      QuotaLimits.requireRoom(
          quota,
          quota.used().allocatedBytes()
              - (exact && resumableBytes > 0
                  ? Math.min(resumableBytes, files.unnamedBytes(quota))
                  : 0),
          growth.getOrDefault(quota.directory(), Totals.NONE));
    }
  }

  /**
   * @param name the name of the copy; empty to copy only the contents of a directory
   */
  void add(Source source, Node operand, String name, Destination to) throws IOException {
    Directory target =
        name.isEmpty() && to.directory() != null
            ? open(source, operand, new Directory(exact ? to.directory() : null, top))
            : add(source, operand, exact ? to.forSource(files, name).existing() : null, top);
    if (target == null) {
      return;
    }
    TreeWalk.walk(
        tasks,
        operand,
        target,
        (directory, _) -> source.list(directory, tasks),
        new TreeWalk.Visitor<>() {
          @Override
          public @Nullable Directory enter(Node directory, Directory parent) throws IOException {
            return add(source, directory, parent);
          }

          @Override
          public void entry(Node entry, Directory parent) throws IOException {
            if (!entry.attr().isDirectory()) {
              var _ = add(source, entry, parent);
            }
          }
        });
  }

  private @Nullable Directory add(Source source, Node entry, Directory parent) throws IOException {
    Attr target = parent.target;
    Attr existing =
        target == null ? null : Destination.existing(files, target.inode(), entry.name());
    return add(source, entry, existing, parent.quotas);
  }

  /** Counts one entry. Returns its target if the entries below it are still to be counted. */
  private @Nullable Directory add(
      Source source, Node entry, @Nullable Attr existing, List<TreeReply.Quota> quotas)
      throws IOException {
    boolean isDirectory = entry.attr().isDirectory();
    if (existing == null) {
      book(quotas, source.charge(entry, exact));
      return isDirectory ? open(source, entry, new Directory(null, quotas)) : null;
    }
    if (isDirectory && existing.isDirectory()) {
      return new Directory(existing, files.usage(existing.inode()).quotas());
    }
    if (!isDirectory && !existing.isDirectory() && replace) {
      book(quotas, source.charge(entry, true).plus(files.charge(existing).negated()));
    }
    return null;
  }

  /** Returns null if it has counted everything below the directory at once. */
  private @Nullable Directory open(Source source, Node directory, Directory copy)
      throws IOException {
    Totals known = copy.target == null ? source.below(directory) : null;
    if (known == null) {
      return copy;
    }
    book(copy.quotas, known);
    return null;
  }

  private void book(List<TreeReply.Quota> quotas, Totals amount) {
    resumableBytes +=
        amount.allocatedBytes() >= Put.MIN_RESUMED_BYTES ? amount.allocatedBytes() : 0;
    quotas.forEach(quota -> growth.merge(quota.directory(), amount, Totals::plus));
  }
}
