package dev.ashlar.bench;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.transfer.ChangeSink;
import dev.ashlar.client.transfer.ObservedSink;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.DirectoryReplica;
import dev.ashlar.replication.StreamWriter;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** Measures the cost of taking snapshots, of working below them, and of sending their changes. */
@NullMarked
record SnapshotCase(
    Settings settings, AshlarFileSystem fs, SnapshotTree tree, Consumer<Result> out) {
  static final String NAME = "snapshots";
  static final int DEFAULT_FILES = 1_000_000;

  private static final String PATH = "/tree";
  private static final int SMALL_TREE_FILES = 10;
  private static final int SNAPSHOTS = 100;
  private static final int CHANGED_FILES = 100;
  private static final int MAX_OPERATIONS = 2000;
  private static final int STATS_PER_OPERATION = 20;

  /**
   * Renames are quick. In shorter rounds, the JIT is still speeding them up during the comparison.
   */
  private static final int RENAMES_PER_OPERATION = 5;

  static void run(Settings settings, Consumer<Result> out) throws IOException {
    // A metadata backup would slow down only one side of a comparison.
    try (BenchCluster cluster = BenchCluster.start(settings, List.of());
        AshlarFileSystem fs = cluster.connect()) {
      long startNs = System.nanoTime();
      SnapshotTree tree = new SnapshotTree(fs, PATH, settings.files());
      out.accept(
          Result.of("load")
              .with("files", settings.files())
              .with("s", (System.nanoTime() - startNs) / 1e9));
      new SnapshotCase(settings, fs, tree, out).measure();
    }
  }

  /**
   * Later rounds profit from the JIT, so the rate without snapshots is measured before and after
   * them, and the higher one counts.
   */
  private void measure() throws IOException {
    var _ = liveRates(); // a warm-up
    Map<String, List<Double>> before = liveRates();
    takeSnapshots();
    Map<String, List<Double>> with = liveRates();
    sendAllAndChanges();
    for (TreeReply.Snapshot snapshot : fs.snapshots().list(tree.root())) {
      fs.snapshots().delete(tree.root(), snapshot.name());
    }
    liveRates()
        .forEach((name, after) ->
            out.accept(
                compare(
                    name,
                    Parallel.median(before.getOrDefault(name, after)),
                    with.getOrDefault(name, after),
                    Parallel.median(after))));
  }

  private static Result compare(String name, double before, List<Double> rounds, double after) {
    double with = Parallel.median(rounds);
    return Result.of(name)
        .with("before-per-s", before)
        .with("with-snapshots-per-s", with)
        .with("min", Collections.min(rounds))
        .with("max", Collections.max(rounds))
        .with("after-per-s", after)
        .with("%-of-no-snapshots", 100 * with / Math.max(before, after));
  }

  /** The rates of each operation in all rounds. */
  private Map<String, List<Double>> liveRates() throws IOException {
    Map<String, List<Double>> rates = new LinkedHashMap<>();
    for (int round = 0; round < settings.repeat(); round++) {
      liveRound((name, times) ->
          rates.computeIfAbsent(name, _ -> new ArrayList<>()).add(times.perSecond()));
    }
    return rates;
  }

  /**
   * Each operation takes other files, because the first change after a snapshot costs the most. The
   * tree ends with the names that it had.
   */
  private void liveRound(BiConsumer<String, Parallel.Times> report) throws IOException {
    int count = Math.clamp(settings.files() / 20, 1, MAX_OPERATIONS);
    report.accept("overwrite", each(tree.pick(count), tree::overwrite));
    int[] renamed = tree.pick(count * RENAMES_PER_OPERATION);
    report.accept("rename", each(renamed, file -> tree.rename(file, "", ".new")));
    each(renamed, file -> tree.rename(file, ".new", ""));
    int[] deleted = tree.pick(count);
    report.accept("delete", each(deleted, tree::delete));
    report.accept("create", each(deleted, tree::create));
    report.accept("stat", each(tree.pick(count * STATS_PER_OPERATION), tree::stat));
  }

  private Parallel.Times each(int[] files, Parallel.Operation operation) throws IOException {
    return Parallel.run(settings.threads(), files.length, i -> operation.run(files[i]));
  }

  /** Alternates between both trees, so that they see the same load. */
  private void takeSnapshots() throws IOException {
    SnapshotTree small = new SnapshotTree(fs, "/small", SMALL_TREE_FILES);
    List<Double> smallMs = new ArrayList<>();
    List<Double> largeMs = new ArrayList<>();
    for (int i = 0; i < SNAPSHOTS; i++) {
      each(tree.pick(Math.clamp(settings.files() / 1000, 1, CHANGED_FILES)), tree::overwrite);
      smallMs.add(snapshotMs(small, "s"));
      largeMs.add(snapshotMs(tree, "s" + i));
      fs.snapshots().delete(small.root(), "s");
    }
    out.accept(
        Result.of("snapshot of " + SMALL_TREE_FILES + " files")
            .with("p50-ms", Parallel.median(smallMs))
            .with("min-ms", Collections.min(smallMs))
            .with("max-ms", Collections.max(smallMs)));
    out.accept(
        Result.of("snapshot of all files")
            .with("p50-ms", Parallel.median(largeMs))
            .with("min-ms", Collections.min(largeMs))
            .with("max-ms", Collections.max(largeMs)));
  }

  private double snapshotMs(SnapshotTree of, String name) throws IOException {
    long startNs = System.nanoTime();
    fs.snapshots().create(of.root(), name);
    return (System.nanoTime() - startNs) / 1e6;
  }

  private void sendAllAndChanges() throws IOException {
    Replica source = new DirectoryReplica(fs, RealWorld.INSTANCE, PATH, _ -> {});
    Replica.Point base = source.snapshot("base", true);
    Result full = send("full send", source, null, base, settings.files());
    out.accept(full);
    int changedFiles = Math.min(settings.files(), CHANGED_FILES);
    each(tree.pick(changedFiles), tree::overwrite);
    Result changes =
        send("incremental send", source, base, source.snapshot("changed", true), changedFiles);
    out.accept(changes.with("%-of-full", 100 * changes.figure("ms") / full.figure("ms")));
  }

  /** Encodes a stream and discards it. Fails unless it has exactly the expected files' data. */
  private static Result send(
      String name, Replica source, Replica.@Nullable Point base, Replica.Point snapshot, int files)
      throws IOException {
    LongAdder bytes = new LongAdder();
    long startNs = System.nanoTime();
    ChangeSink sink =
        new ObservedSink(
            new StreamWriter(OutputStream.nullOutputStream()),
            change -> bytes.add(change.dataBytes()));
    sink.accept(source.header(base, snapshot));
    source.send(base, snapshot, sink);
    double ms = (System.nanoTime() - startNs) / 1e6;
    long expected = (long) files * SnapshotTree.FILE_BYTES;
    if (bytes.sum() != expected) {
      throw new IOException(
          "The " + name + " has " + bytes + " bytes of data instead of " + expected);
    }
    return Result.of(name).with("files", files).with("ms", ms);
  }
}
