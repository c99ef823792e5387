package dev.ashlar.replication;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.ClusterDirectories;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.NullMarked;

/** Drops the records of a stream that concern the receiving cluster's own directories. */
@NullMarked
final class SkippingSink implements ChangeSink {
  /** Beyond this length, only its last name can make a path skipped. */
  private static final int SIGNIFICANT_LENGTH = 1_024;

  private final ChangeSink target;
  private final Predicate<String> skipped;
  private final Consumer<String> notices;
  private final Set<String> announced = new HashSet<>();

  /** The paths of the open objects, innermost first. */
  private final Deque<String> open = new ArrayDeque<>();

  /**
   * @param skipped tests a path in the tree
   */
  SkippingSink(ChangeSink target, Predicate<String> skipped, Consumer<String> notices) {
    this.target = target;
    this.skipped = skipped;
    this.notices = notices;
  }

  @Override
  public void accept(Change change) throws IOException {
    String current = open.isEmpty() ? "/" : open.getFirst();
    String path =
        switch (change) {
          case Change.Header _, Change.End _ -> "/";
          case Change.Detach m -> m.basePath();
          case Change.Enter m -> {
            open.clear();
            yield m.basePath();
          }
          case Change.Update m -> m.basePath();
          case Change.Create m -> Subtrees.child(current, m.name());
          case Change.Attach m -> Subtrees.child(current, m.name());
          case Change.Link m -> Subtrees.child(current, m.name());
          case Change.Data _, Change.Hole _, Change.Close _ -> current;
        };
    boolean skip = skipped.test(path);
    switch (change) {
      case Change.Enter _, Change.Update _ -> open.push(path);
      case Change.Create _ ->
          open.push(
              current.length() > SIGNIFICANT_LENGTH && skip == skipped.test(current)
                  ? current
                  : path);
      case Change.Close _ -> open.poll();
      case Change.Attach m when !skip && skipped.test(m.basePath()) ->
          throw new AshlarException(
              ErrorCode.CONFLICT,
              path
                  + " comes from "
                  + m.basePath()
                  + ", which is not received: replace it by a copy at the source");
      default -> {}
    }
    if (!skip) {
      target.accept(change);
    } else if (!ClusterDirectories.isUpload(path)) {
      announce(path.substring(0, (path + "/").indexOf('/', 1)));
    }
  }

  private void announce(String directory) {
    if (announced.add(directory)) {
      notices.accept(
          directory
              + " belongs to this cluster and was left alone: replicate its content separately");
    }
  }

  @Override
  public long delivered() {
    return target.delivered();
  }
}
