package dev.ashlar.client.internal.compact;

import dev.ashlar.client.internal.session.MasterClient;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentReply.ChunkCandidate;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeRequest;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The files and chunks whose compaction fails. An item with a defect of its own is left out of
 * later batches, and retried by itself in some of the rounds. Not thread-safe.
 */
final class FailedItems {
  private static final int RETRY_ROUNDS = 8;
  private static final int MAX_ITEMS = 100_000;

  private record Failure(String name, Exception cause) {}

  private final MasterClient masters;
  private Map<Object, Failure> previous = Map.of();
  private Map<Object, Failure> current = new HashMap<>();
  private int round;

  FailedItems(MasterClient masters) {
    this.masters = masters;
  }

  /** Whether an error is due to one item of a batch, and not to the state of the cluster. */
  static boolean isDefect(Exception e) {
    return !(e instanceof AshlarException known)
        || switch (known.code()) {
          case DATA_LOST, CORRUPT, INVALID, TOO_LARGE, INTERNAL -> true;
          default -> false;
        };
  }

  /** An item that the new round does not list any more is forgotten. */
  void beginRound() {
    previous = current;
    current = new HashMap<>();
    round++;
  }

  /** Divides a batch into those to attempt in this round. */
  <T> List<List<T>> divide(List<T> batch) {
    List<List<T>> batches = new ArrayList<>(List.of(new ArrayList<>()));
    for (T item : batch) {
      Failure known = previous.get(key(item));
      if (known == null || !isDefect(known.cause)) {
        batches.getFirst().add(item);
      } else if (Math.floorMod(key(item).hashCode() + round, RETRY_ROUNDS) == 0) {
        batches.add(List.of(item));
      } else {
        current.put(key(item), known);
      }
    }
    batches.removeIf(List::isEmpty);
    return batches;
  }

  /**
   * @param item the {@link Attr} of a file, a {@link ChunkCandidate}, or a name
   */
  void add(Object item, Exception cause) {
    if (current.size() < MAX_ITEMS) {
      current.put(key(item), new Failure(name(item), cause));
    }
  }

  Map<String, Exception> byName() {
    Map<String, Exception> named = new HashMap<>();
    current.values().forEach(failure -> named.put(failure.name, failure.cause));
    return named;
  }

  private static Object key(Object item) {
    return switch (item) {
      case Attr file -> List.of(file.inode(), file.version());
      case ChunkCandidate chunk -> chunk.chunk();
      default -> item;
    };
  }

  private String name(Object item) {
    return switch (item) {
      case Attr file -> path(file.inode());
      case ChunkCandidate chunk -> "chunk " + Long.toHexString(chunk.chunk());
      default -> item.toString();
    };
  }

  private String path(long inode) {
    try {
      return masters
          .query(
              new TreeRequest.LocateFiles(Attr.ROOT, new long[] {inode}), TreeReply.Locations.class)
          .files()
          .stream()
          .map(TreeReply.Located::path)
          .filter(path -> path.length() <= 1_000)
          .findFirst()
          .orElse("inode " + inode);
    } catch (AshlarException e) {
      return "inode " + inode;
    }
  }
}
