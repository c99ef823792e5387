package dev.ashlar.maintenance;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A hierarchical round-robin scheduler for items that have paths. The entries of a directory get
 * equal shares of the turns, so a tenant with thousands of items gets no more than its neighbor.
 * For one thread.
 */
final class FairShares<T> {
  /** A directory, whose next entry to be served comes first, or an item. */
  private final class Node {
    final SequencedMap<Object, Node> children = new LinkedHashMap<>();
    @Nullable T item;

    boolean retain(Set<T> items) {
      children.values().removeIf(child -> !child.retain(items));
      return item == null ? !children.isEmpty() : items.contains(item);
    }

    @Nullable T next(Predicate<T> due) {
      for (Map.Entry<Object, Node> child : children.entrySet()) {
        T found = child.getValue().next(due);
        if (found != null) {
          children.putLast(child.getKey(), child.getValue());
          return found;
        }
      }
      return item != null && due.test(item) ? item : null;
    }
  }

  private final Node root = new Node();
  private final Function<T, String> path;

  FairShares(Function<T, String> path) {
    this.path = path;
  }

  private List<Object> steps(T item) {
    return Stream.<Object>concat(Stream.of(path.apply(item).split("/", -1)), Stream.of(item))
        .toList();
  }

  /** Replaces the items. Those that stay keep their places in the order. */
  void update(Set<T> items) {
    var _ = root.retain(items);
    for (T item : items) {
      Node node = root;
      for (Object step : steps(item)) {
        node = node.children.computeIfAbsent(step, _ -> new Node());
      }
      node.item = item;
    }
  }

  /** Takes the turn of the next item that is due. Returns null if none is. */
  @Nullable T next(Predicate<T> due) {
    return root.next(due);
  }

  /** The fraction of all turns that an item gets if every item is due. */
  double share(T item) {
    double share = 1;
    Node node = root;
    for (Object step : steps(item)) {
      share /= node.children.size();
      node = Objects.requireNonNull(node.children.get(step));
    }
    return share;
  }
}
