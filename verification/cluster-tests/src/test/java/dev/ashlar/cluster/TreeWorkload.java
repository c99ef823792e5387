package dev.ashlar.cluster;

import dev.ashlar.cluster.TreeModel.Outcome;
import dev.ashlar.cluster.TreeModel.Prediction;
import dev.ashlar.cluster.TreeOperation.Access;
import dev.ashlar.cluster.TreeOperation.Kind;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.NullMarked;

/** Draws the operations of {@link SharedTreeTest}, and prefers cases that have not occurred yet. */
@NullMarked
final class TreeWorkload {
  /** Larger than a packed file, and than the content that a mount queues. */
  private static final int LARGE = 300_000;

  private static final int SMALL = 200;

  /** One interface with one identity. */
  record Actor(String name, Access access, TreeDriver driver) {

    @Override
    public String toString() {
      return name + ": " + access;
    }
  }

  record Call(Actor actor, TreeOperation op, Prediction prediction) {}

  private final Random random;
  private final TreeModel model;
  private final List<Actor> actors;
  private final Set<String> missing = new TreeSet<>();
  private String recent = TreeModel.HOME;

  TreeWorkload(Random random, TreeModel model, List<Actor> actors) {
    this.random = random;
    this.model = model;
    this.actors = actors;
    for (Actor actor : actors) {
      actor.driver.kinds().forEach(kind -> missing.add(actor.name + ": " + kind));
      missing.add(actor + " is refused");
      missing.add(actor.name + ": " + Outcome.FROZEN);
      if (actor.access != Access.OTHER_BUCKET) {
        missing.add(actor + " succeeds");
      }
    }
    EnumSet.complementOf(EnumSet.of(Outcome.SKIP)).forEach(each -> missing.add(each.name()));
  }

  /** The cases that have not been drawn. */
  Set<String> missing() {
    return missing;
  }

  /** The actors that may make each call of the next step: one interface at first, and then any. */
  List<List<Actor>> step() {
    List<String> names = new ArrayList<>(actors.stream().map(Actor::name).distinct().toList());
    // Half of the steps go to an interface with missing cases.
    if (random.nextBoolean() && names.stream().anyMatch(this::hasMissing)) {
      names.removeIf(name -> !hasMissing(name));
    }
    String name = pick(names);
    List<Actor> first = actors.stream().filter(actor -> actor.name.equals(name)).toList();

    List<List<Actor>> step = new ArrayList<>(Collections.nCopies(1 + random.nextInt(8), first));
    step.addAll(Collections.nCopies(random.nextInt(5), actors));
    return step;
  }

  private boolean hasMissing(String name) {
    return missing.stream().anyMatch(each -> each.startsWith(name + ":"));
  }

  /** Draws a call by one of these actors. The caller must make it. */
  Call next(List<Actor> candidates) {
    List<String> paths = List.copyOf(model.view().keySet());
    while (true) {
      Actor actor = pick(candidates);
      TreeOperation op = operation(pick(List.copyOf(actor.driver.kinds())), paths);
      Prediction prediction = model.predict(actor.access, op);
      Outcome outcome = prediction.outcome();
      boolean done = outcome == Outcome.DONE;
      List<String> cases =
          List.of(
              outcome.name(),
              actor.name + ": " + (done ? op.kind() : outcome),
              actor + (done ? " succeeds" : " is refused"));
      int odds =
          switch (outcome) {
            case DONE -> op.kind() == Kind.READ ? 100 : 10;
            case OUTSIDE_LIMITS, FROZEN -> 200;
            default -> 40;
          };
      if (outcome != Outcome.SKIP
          && (!Collections.disjoint(missing, cases) || random.nextInt(odds) == 0)) {
        cases.forEach(missing::remove);
        recent = done && op.kind() == Kind.MKDIR ? op.path() : recent;
        return new Call(actor, op, prediction);
      }
    }
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  private TreeOperation operation(Kind kind, List<String> paths) {
    String path = path(paths);
    String target = "";
    int number = 0;
    int files = 0;
    byte[] data = {};
    switch (kind) {
      case CREATE, PUT, PUT_OBJECT, PUT_BELOW, APPEND, OVERWRITE, TRUNCATE -> {
        path += kind == Kind.PUT_BELOW ? name() : "";
        number = random.nextInt(1 + model.usage(path).bytes());
        data = FixtureFiles.bytes(random.nextInt(), size());
      }
      case CHOWN -> number = pick(List.of(0, TreeModel.USER));
      case RENAME, CLONE -> target = path(paths);
      case SNAPSHOT -> target = pick(List.of("s", "t"));
      case DELETE_SNAPSHOT, RESTORE -> {
        List<String> snapshots = new ArrayList<>(paths);
        snapshots.removeIf(p -> !TreeModel.parent(p).endsWith(TreeModel.SNAPSHOTS));
        String snapshot = snapshots.isEmpty() ? "" : pick(snapshots);
        path = TreeModel.parent(TreeModel.parent(snapshot));
        target = TreeModel.name(snapshot);
      }
      case QUOTA -> {
        path = pick(TreeModel.TOP);
        number = random.nextInt(3) > 0 ? 0 : model.usage(path).bytes() + size();
        files = model.usage(path).files() + 1 + random.nextInt(4);
      }
      default -> {}
    }
    return new TreeOperation(kind, path, target, number, files, data);
  }

  /**
   * Often picks a path in the newest directory, which may still be delegated to a mount with
   * write-back.
   */
  private String path(List<String> paths) {
    return switch (random.nextInt(4)) {
      case 0 -> recent + name();
      case 1 -> pick(paths) + name();
      default -> pick(paths);
    };
  }

  private String name() {
    return pick(List.of("/a", "/b", "/c"));
  }

  private int size() {
    return 1 + random.nextInt(random.nextInt(8) == 0 ? LARGE : SMALL);
  }
}
