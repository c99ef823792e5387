package dev.ashlar.cluster;

import dev.ashlar.cluster.TreeOperation.Access;
import dev.ashlar.cluster.TreeOperation.Kind;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/**
 * Predicts the outcome of a {@link TreeOperation} and the resulting tree. Everyone may read a file
 * or directory, and only its owner may write it. The two top directories are permanent, and only
 * they get quotas.
 */
@NullMarked
final class TreeModel {
  static final int USER = 1000;
  static final String HOME = "/home";
  static final List<String> TOP = List.of(HOME, "/work");
  static final String SNAPSHOTS = ".snapshots";

  /** Every interface reads the whole tree after each step, so it is kept small. */
  private static final int MAX_ENTRIES = 16;

  private static final int MAX_SNAPSHOTS = 3;

  enum Outcome {
    DONE,
    OUTSIDE_LIMITS,
    NO_PERMISSION,
    FROZEN,
    HAS_SNAPSHOTS,
    OVER_QUOTA,
    BAD_NAME,
    /** The interfaces differ, the result may be partial, or the tree would grow too large. */
    SKIP
  }

  /** Nothing changes until the effect is run. */
  record Prediction(Outcome outcome, Runnable effect) {}

  record Usage(int bytes, int files) {
    Usage plus(Usage other, int factor) {
      return new Usage(bytes + factor * other.bytes, files + factor * other.files);
    }
  }

  private static final class Node {
    /** Shared with the frozen copies of this node. */
    Object inode = new Object();

    byte[] content; // null for a directory
    int uid;
    boolean implicit;
    Usage quota;
    final Map<String, Node> children = new TreeMap<>();
    SequencedMap<String, Node> snapshots = new LinkedHashMap<>();

    Node(byte[] content, int uid) {
      this.content = content;
      this.uid = uid;
    }

    Stream<Node> tree() {
      return Stream.concat(Stream.of(this), children.values().stream().flatMap(Node::tree));
    }

    Usage usage() {
      return new Usage(
          tree().mapToInt(n -> n.content == null ? 0 : n.content.length).sum(),
          (int) tree().count());
    }

    Node freeze() {
      Node copy = new Node(content, uid);
      copy.inode = inode;
      copy.implicit = implicit;
      copy.quota = quota;
      children.forEach((name, child) -> copy.children.put(name, child.freeze()));
      return copy;
    }
  }

  private final Node root = new Node(null, 0);

  TreeModel() {
    TOP.forEach(top -> root.children.put(name(top), new Node(null, top.equals(HOME) ? USER : 0)));
  }

  static String parent(String path) {
    return path.substring(0, Math.max(0, path.lastIndexOf('/')));
  }

  static String name(String path) {
    return path.substring(path.lastIndexOf('/') + 1);
  }

  private static boolean within(String path, String directory) {
    return (path + "/").startsWith(directory + "/");
  }

  private Node find(String path) {
    if (path.isEmpty()) {
      return root;
    }
    boolean snapshot = name(parent(path)).equals(SNAPSHOTS);
    Node above = find(snapshot ? parent(parent(path)) : parent(path));
    return above == null ? null : (snapshot ? above.snapshots : above.children).get(name(path));
  }

  /** All entries in a repeatable order, as {@link TreeDriver#view} must show them. */
  SequencedMap<String, String> view() {
    SequencedMap<String, String> view = new LinkedHashMap<>();
    describe("", root, view);
    return view;
  }

  private static void describe(String path, Node node, Map<String, String> view) {
    view.put(
        path,
        node.content == null
            ? TreeDriver.DIRECTORY
            : TreeDriver.describe(node.content.length, node.content));
    node.children.forEach((name, child) -> describe(path + "/" + name, child, view));
    node.snapshots.forEach(
        (name, frozen) -> describe(path + "/" + SNAPSHOTS + "/" + name, frozen, view));
  }

  /** The directories from which recursive listings reach all entries. */
  List<String> roots() {
    List<String> roots = new ArrayList<>(List.of(""));
    view().keySet().stream()
        .map(TreeModel::parent)
        .filter(path -> name(path).equals(SNAPSHOTS))
        .distinct()
        .forEach(roots::add);
    return roots;
  }

  /** The data and the entries below a directory, or the length of a file. */
  Usage usage(String path) {
    Node node = find(path);
    return node == null ? new Usage(0, 0) : node.usage().plus(new Usage(0, 1), -1);
  }

  /** Records the name that the cluster chose for a restore's safety snapshot. */
  void nameNewestSnapshot(String directory, String name) {
    SequencedMap<String, Node> snapshots = find(directory).snapshots;
    snapshots.put(name, snapshots.pollLastEntry().getValue());
  }

  Prediction predict(Access access, TreeOperation op) {
    Prediction trusted = predictChange(access, op);
    List<String> paths =
        op.kind() == Kind.RENAME || op.kind() == Kind.CLONE
            ? List.of(op.path(), op.target())
            : List.of(op.path());
    if (trusted.outcome == Outcome.SKIP) {
      return trusted;
    }
    boolean outside =
        switch (access) {
          case ADMIN -> false;
          case USER -> op.kind().compareTo(Kind.SNAPSHOT) >= 0;
          case PATH -> op.kind() == Kind.QUOTA || !paths.stream().allMatch(p -> within(p, HOME));
          case READ_ONLY -> op.kind() != Kind.READ;
          case OTHER_BUCKET -> true;
        };
    if (outside) {
      return refuse(Outcome.OUTSIDE_LIMITS);
    }
    boolean frozen =
        switch (op.kind()) {
          case READ -> false;
          case CLONE -> op.target().contains(SNAPSHOTS);
          default -> paths.stream().anyMatch(path -> path.contains(SNAPSHOTS));
        };
    return frozen ? refuse(Outcome.FROZEN) : trusted;
  }

  /** Applies all rules except the limits of credentials and the immutability of snapshots. */
  private Prediction predictChange(Access access, TreeOperation op) {
    String path = op.path();
    Node node = find(path);
    int uid = access == Access.USER ? USER : 0;
    boolean file = node != null && node.content != null;
    boolean directory = node != null && !file;
    boolean movable = node != null && isMovable(path);
    return switch (op.kind()) {
      case READ -> directory ? skip() : file ? done(() -> {}) : refuse(Outcome.BAD_NAME);
      case MKDIR -> directory ? skip() : add(uid, path, new Node(null, uid), false);
      case CREATE -> create(uid, path, op.data());
      case PUT -> directory ? skip() : add(uid, path, new Node(op.data(), uid), true);
      case PUT_OBJECT ->
          directory ? skip() : add(uid, path, new Node(op.data(), file ? node.uid : uid), true);
      case PUT_BELOW -> {
        Node above = new Node(null, uid);
        above.implicit = true;
        above.children.put(name(path), new Node(op.data(), uid));
        yield find(parent(path)) != null ? skip() : add(uid, parent(path), above, false);
      }
      case APPEND -> file ? write(uid, path, node.content.length, op.data()) : skip();
      case OVERWRITE -> file ? write(uid, path, op.number(), op.data()) : skip();
      case TRUNCATE -> file ? replace(uid, path, Arrays.copyOf(node.content, op.number())) : skip();
      case CHOWN ->
          !movable || node.uid == op.number()
              ? skip()
              : uid != 0 ? refuse(Outcome.NO_PERMISSION) : done(() -> node.uid = op.number());
      case RENAME -> movable ? rename(uid, path, op.target()) : skip();
      case CLONE ->
          file && find(op.target()) == null
              ? add(uid, op.target(), new Node(node.content, uid), false)
              : skip();
      case DELETE -> movable ? delete(uid, path) : skip();
      case DELETE_TREE -> movable ? deleteTree(uid, path) : skip();
      case DELETE_OBJECT, PRUNE ->
          movable && file && isLastObject(path) == (op.kind() == Kind.PRUNE)
              ? done(() -> prune(path))
              : skip();
      case SNAPSHOT ->
          !directory || hasAllSnapshots()
              ? skip()
              : node.snapshots.containsKey(op.target())
                  ? refuse(Outcome.BAD_NAME)
                  : done(() -> node.snapshots.put(op.target(), node.freeze()));
      case DELETE_SNAPSHOT ->
          directory && node.snapshots.containsKey(op.target())
              ? done(() -> node.snapshots.remove(op.target()))
              : skip();
      case RESTORE ->
          directory && node.snapshots.containsKey(op.target()) && !hasAllSnapshots()
              ? restore(access, path, node.snapshots.get(op.target()))
              : skip();
      case QUOTA ->
          TOP.contains(path) && (op.number() != 0 || node.quota != null)
              ? done(
                  () -> node.quota = op.number() == 0 ? null : new Usage(op.number(), op.files()))
              : skip();
    };
  }

  private static boolean isMovable(String path) {
    return !parent(path).isEmpty() && !name(parent(path)).equals(SNAPSHOTS);
  }

  private static Prediction done(Runnable effect) {
    return new Prediction(Outcome.DONE, effect);
  }

  private static Prediction refuse(Outcome reason) {
    return new Prediction(reason, () -> {});
  }

  private static Prediction skip() {
    return refuse(Outcome.SKIP);
  }

  private static boolean mayWrite(int uid, Node node) {
    return uid == 0 || uid == node.uid;
  }

  private boolean hasAllSnapshots() {
    return root.tree().mapToInt(node -> node.snapshots.size()).sum() >= MAX_SNAPSHOTS;
  }

  private static String top(String path) {
    return TOP.stream().filter(top -> within(path, top)).findFirst().orElse("");
  }

  private boolean fits(String path, Usage added) {
    Usage quota = find(top(path)).quota;
    Usage after = usage(top(path)).plus(added, 1);
    return quota == null
        || ((added.bytes <= 0 || after.bytes <= quota.bytes)
            && (added.files <= 0 || after.files <= quota.files));
  }

  private Prediction add(int uid, String path, Node node, boolean replace) {
    return root.usage().files >= MAX_ENTRIES ? skip() : link(uid, path, node, replace, true);
  }

  private Prediction link(int uid, String path, Node node, boolean replace, boolean charged) {
    Node above = find(parent(path));
    Node old = find(path);
    if (above == null || !isMovable(path)) {
      return skip();
    } else if (above.content != null || (old != null && !replace)) {
      return refuse(Outcome.BAD_NAME);
    } else if (!mayWrite(uid, above)) {
      return refuse(Outcome.NO_PERMISSION);
    } else if (charged
        && !fits(path, old == null ? node.usage() : node.usage().plus(old.usage(), -1))) {
      return refuse(Outcome.OVER_QUOTA);
    }
    return done(() -> above.children.put(name(path), node));
  }

  /** If only the write exceeds the quota, the empty file has still been created. */
  private Prediction create(int uid, String path, byte[] data) {
    Prediction empty = add(uid, path, new Node(new byte[0], uid), false);
    return empty.outcome == Outcome.DONE && !fits(path, new Usage(data.length, 0))
        ? new Prediction(Outcome.OVER_QUOTA, empty.effect)
        : add(uid, path, new Node(data, uid), false);
  }

  private Prediction write(int uid, String path, int offset, byte[] data) {
    byte[] old = find(path).content;
    byte[] content = Arrays.copyOf(old, Math.max(old.length, offset + data.length));
    System.arraycopy(data, 0, content, offset, data.length);
    return replace(uid, path, content);
  }

  private Prediction replace(int uid, String path, byte[] content) {
    Node file = find(path);
    if (!mayWrite(uid, file)) {
      return refuse(Outcome.NO_PERMISSION);
    }
    return fits(path, new Usage(content.length - file.content.length, 0))
        ? done(() -> file.content = content)
        : refuse(Outcome.OVER_QUOTA);
  }

  private Prediction rename(int uid, String path, String target) {
    Node node = find(path);
    Node above = find(parent(path));
    Node old = find(target);
    boolean directory = node.content == null;
    Prediction linked = link(uid, target, node, !directory, !top(path).equals(top(target)));
    if (old == node || (old != null && old.content == null)) {
      return skip();
    } else if (linked.outcome != Outcome.DONE) {
      return linked;
    } else if (within(target, path)) {
      return refuse(Outcome.BAD_NAME);
    } else if (!mayWrite(uid, above)
        || (directory && above != find(parent(target)) && !mayWrite(uid, node))) {
      return refuse(Outcome.NO_PERMISSION);
    }
    return done(() -> {
      above.children.remove(name(path));
      linked.effect.run();
    });
  }

  private Prediction delete(int uid, String path) {
    Node above = find(parent(path));
    if (!mayWrite(uid, above)) {
      return refuse(Outcome.NO_PERMISSION);
    } else if (!find(path).children.isEmpty()) {
      return refuse(Outcome.BAD_NAME);
    } else if (!find(path).snapshots.isEmpty()) {
      return refuse(Outcome.HAS_SNAPSHOTS);
    }
    return done(() -> above.children.remove(name(path)));
  }

  private Prediction deleteTree(int uid, String path) {
    Node above = find(parent(path));
    if (find(path).children.isEmpty()) {
      return delete(uid, path);
    }
    return mayWrite(uid, above)
            && find(path).tree().allMatch(n -> n.snapshots.isEmpty() && mayWrite(uid, n))
        ? done(() -> above.children.remove(name(path)))
        : skip();
  }

  private boolean isLastObject(String path) {
    Node above = find(parent(path));
    return above.implicit && above.children.size() == 1 && above.snapshots.isEmpty();
  }

  private void prune(String path) {
    boolean last = isLastObject(path);
    find(parent(path)).children.remove(name(path));
    if (last) {
      prune(parent(path));
    }
  }

  /**
   * A directory that is still in the tree keeps its snapshots and its quota. An admin gets a lost
   * quota back.
   */
  private Prediction restore(Access access, String path, Node frozen) {
    Node directory = find(path);
    if (!(path.isEmpty() ? TOP : List.of(path)).stream().allMatch(p -> fits(p, frozen.usage()))) {
      return skip(); // a restore is not atomic
    }
    List<Object> kept = frozen.tree().map(node -> node.inode).toList();
    if (directory.tree().anyMatch(n -> !n.snapshots.isEmpty() && !kept.contains(n.inode))) {
      return refuse(Outcome.HAS_SNAPSHOTS);
    }
    return done(() -> {
      Map<Object, Node> live = new HashMap<>();
      directory.tree().forEach(node -> live.put(node.inode, node));
      directory.snapshots.put("", directory.freeze());
      Node restored = frozen.freeze();
      for (Node node : restored.tree().toList()) {
        Node present = live.getOrDefault(node.inode, new Node(null, 0));
        node.inode = present.inode;
        node.snapshots = present.snapshots;
        node.quota = present.quota != null || access != Access.ADMIN ? present.quota : node.quota;
      }
      directory.quota = restored.quota;
      directory.uid = restored.uid;
      directory.children.clear();
      directory.children.putAll(restored.children);
    });
  }
}
