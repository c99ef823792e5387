package dev.ashlar.cli.transfer;

import dev.ashlar.cli.remote.Destination;
import dev.ashlar.cli.remote.Place;
import dev.ashlar.cli.remote.RemoteFiles;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.client.tree.QuotaLimits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeReply.Totals;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Checks before a put or cp changes anything that its result fits the quotas. Sources that the copy
 * will skip are not counted. Without a quota at the target, no source is read.
 */
final class CopyForecast {
  /** An object that is to be copied. */
  interface Source {
    boolean isDirectory();

    /** The quota usage of the copy, excluding children. Only an upper bound unless exact. */
    Totals charge(boolean exact) throws IOException;

    /** The totals below a directory, if they are known without a walk. */
    default @Nullable Totals below() throws IOException {
      return null;
    }

    void list(BiConsumer<String, Source> entries) throws IOException;
  }

  /** Finds the source of an operand, and passes it to the forecast. */
  interface Operands {
    void add(String operand, CopyForecast forecast) throws IOException;
  }

  /**
   * @param target null if the copy creates it
   */
  private record Directory(Source source, @Nullable Attr target, List<TreeReply.Quota> quotas) {}

  private final RemoteFiles files;
  private final boolean replace;

  /** If false, every source counts as new under every quota, which avoids a lookup per file. */
  private final boolean exact;

  private final List<TreeReply.Quota> top;
  private final Map<Long, Totals> growth = new HashMap<>();

  /** The size of the sources that are large enough to have left a part. */
  private long resumableBytes;

  private final Deque<Directory> pending = new ArrayDeque<>();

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
      attempt(() -> operands.add(source, this));
      while (!pending.isEmpty()) {
        Directory next = pending.pop();
        attempt(() -> addEntries(next));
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

  private void attempt(Tasks.Task step) {
    if (!tasks.stopped()) {
      tasks.guard("", step);
    }
  }

  /**
   * @param name the name of the copy; empty to copy only the contents of a directory
   */
  void add(Source source, String name, Destination to) throws IOException {
    if (name.isEmpty() && to.directory() != null) {
      pending.push(new Directory(source, exact ? to.directory() : null, top));
    } else {
      add(source, exact ? to.forSource(files, name).existing() : null, top);
    }
  }

  private void add(Source source, @Nullable Attr existing, List<TreeReply.Quota> quotas)
      throws IOException {
    if (existing == null) {
      book(quotas, source.charge(exact));
      if (source.isDirectory()) {
        pending.push(new Directory(source, null, quotas));
      }
    } else if (source.isDirectory() && existing.isDirectory()) {
      pending.push(new Directory(source, existing, files.usage(existing.inode()).quotas()));
    } else if (!source.isDirectory() && !existing.isDirectory() && replace) {
      book(quotas, source.charge(true).plus(files.charge(existing).negated()));
    }
  }

  private void addEntries(Directory directory) throws IOException {
    Attr target = directory.target;
    Totals known = target == null ? directory.source.below() : null;
    if (known != null) {
      book(directory.quotas, known);
      return;
    }
    directory.source.list((name, entry) ->
        attempt(() ->
            add(
                entry,
                target == null ? null : Destination.existing(files, target.inode(), name),
                directory.quotas)));
  }

  private void book(List<TreeReply.Quota> quotas, Totals amount) {
    resumableBytes +=
        amount.allocatedBytes() >= Put.MIN_RESUMED_BYTES ? amount.allocatedBytes() : 0;
    quotas.forEach(quota -> growth.merge(quota.directory(), amount, Totals::plus));
  }
}
