package dev.ashlar.block.nbd;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.MapComparison;
import dev.ashlar.volume.inspection.VolumeDiff;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** The metadata contexts that one connection has selected. It owns the bitmaps that it opens. */
final class MetaContexts implements AutoCloseable {
  /** Followed by the name of a snapshot; the form that QEMU's tools know. */
  private static final String BITMAP = "qemu:dirty-bitmap:";

  /** Each bitmap caches two maps. */
  private static final int MAX_BITMAPS = 2;

  private static final int STATE_DIRTY = 1;

  /** A range with one state. */
  record Status(long length, int flags) {}

  /** Answers the block status requests for one context. */
  @FunctionalInterface
  interface Context {
    Status at(long offset, long length) throws AshlarException;
  }

  private final List<VolumeDiff> bitmaps = new ArrayList<>();
  private String export = "";
  private List<String> selected = List.of();

  /** The contexts of an export that match a client's queries. */
  static List<String> list(Exports exports, String export, List<String> queries)
      throws AshlarException {
    return offered(exports, export, queries.isEmpty() ? List.of(BITMAP) : queries)
        .filter(context ->
            queries.isEmpty()
                || queries.stream()
                    .anyMatch(query ->
                        query.equals(context)
                            || (query.endsWith(":") && context.startsWith(query))))
        .toList();
  }

  private static Stream<String> offered(Exports exports, String export, List<String> queries)
      throws AshlarException {
    List<String> snapshots =
        queries.stream().anyMatch(query -> query.startsWith("qemu:"))
            ? exports.bitmaps(export)
            : List.of();
    return Stream.concat(
        Stream.of(Nbd.ALLOCATION_CONTEXT), snapshots.stream().map(snapshot -> BITMAP + snapshot));
  }

  /**
   * Replaces the selection, and returns it. The ids count from {@link Nbd#ALLOCATION_CONTEXT_ID}.
   */
  List<String> select(Exports exports, String name, List<String> queries) throws AshlarException {
    export = name;
    selected =
        offered(exports, name, queries)
            .filter(queries::contains)
            .limit(MAX_BITMAPS + (queries.contains(Nbd.ALLOCATION_CONTEXT) ? 1 : 0))
            .toList();
    return selected;
  }

  void clear() {
    selected = List.of();
  }

  /** Opens the selection, if it was made for this export. */
  List<Context> open(Exports exports, String name, BlockDevice device) throws AshlarException {
    List<Context> contexts = new ArrayList<>();
    for (String context : name.equals(export) ? selected : List.<String>of()) {
      if (context.startsWith(BITMAP)) {
        VolumeDiff diff = exports.changes(name, context.substring(BITMAP.length()));
        bitmaps.add(diff);
        contexts.add((offset, length) -> {
          MapComparison.Run run = diff.run(offset, length);
          return new Status(run.length(), run.changed() ? STATE_DIRTY : 0);
        });
      } else {
        contexts.add((offset, length) -> {
          BlockDevice.Allocation run = device.allocation(offset, length);
          return new Status(run.length(), run.allocated() ? 0 : Nbd.STATE_HOLE | Nbd.STATE_ZERO);
        });
      }
    }
    return contexts;
  }

  @Override
  public void close() {
    bitmaps.forEach(VolumeDiff::close);
    bitmaps.clear();
  }
}
