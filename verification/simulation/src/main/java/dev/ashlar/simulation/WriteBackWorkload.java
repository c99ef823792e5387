package dev.ashlar.simulation;

import dev.ashlar.client.OpenFile;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.NullMarked;

/**
 * Clients fill new directories with write-back, and list those of the others, which recalls them. A
 * listing must show the state after some prefix of the operations, including all synced ones. It
 * may lack acknowledged ones only if they are lost for good, and then the writer's sync must fail.
 */
@NullMarked
final class WriteBackWorkload {
  private static final Owner ROOT = new Owner(0, 0);
  private static final int MAX_OPERATIONS = 12;
  private static final int RECENT_TREES = 3;

  private static final class Tree {
    final PosixFileSystem writer;
    final String name;
    final long inode;

    /** The size of each file after each operation that has begun. No state occurs twice. */
    final List<Map<String, Long>> states = new ArrayList<>(List.of(Map.of()));

    // Positions in the states.
    int acknowledged;
    int durable;
    int lostAfter = Integer.MAX_VALUE;

    Tree(PosixFileSystem writer, String name, long inode) {
      this.name = name;
      this.writer = writer;
      this.inode = inode;
    }

    void begin(Consumer<Map<String, Long>> effect) {
      Map<String, Long> next = new TreeMap<>(states.getLast());
      effect.accept(next);
      states.add(next);
    }

    void acknowledge() {
      acknowledged = states.size() - 1;
    }
  }

  private final List<Tree> trees = new ArrayList<>();
  private int lastName;

  void step(PosixFileSystem posix, SimWorld world) throws AshlarException {
    if (trees.isEmpty() || world.random().nextInt(3) == 0) {
      write(posix, world);
    } else {
      Tree tree =
          trees.get(
              trees.size() - 1 - world.random().nextInt(Math.min(RECENT_TREES, trees.size())));
      if (tree.writer != posix) {
        check(tree, posix);
      }
    }
  }

  private void write(PosixFileSystem posix, SimWorld world) throws AshlarException {
    String name = "tree-" + ++lastName;
    Tree tree = new Tree(posix, name, posix.mkdir(Attr.ROOT, name, 0755, ROOT).inode());
    trees.add(tree);
    world.note(
        "tree "
            + tree.inode
            + (posix.isDelegated(tree.inode) ? " is delegated" : " is synchronous"));
    for (int i = 0; i < MAX_OPERATIONS; i++) {
      operate(tree, "f" + (100 + i), world);
      tree.acknowledge();
      if (world.random().nextInt(8) == 0) {
        posix.sync();
        requireDurable(tree, tree.acknowledged);
      }
      world.pause(world.random().nextLong(150_000_000));
    }
  }

  /** Runs a random operation. It never removes the newest name, so that no state repeats. */
  private static void operate(Tree tree, String name, SimWorld world) throws AshlarException {
    Map<String, Long> state = tree.states.getLast();
    int choice = state.size() < 2 ? 2 : world.random().nextInt(4);
    String oldest = state.keySet().stream().findFirst().orElse("");
    if (choice == 0) {
      tree.begin(next -> next.remove(oldest));
      tree.writer.unlink(tree.inode, oldest);
    } else if (choice == 1) {
      tree.begin(next -> next.put(name, next.remove(oldest)));
      tree.writer.rename(tree.inode, oldest, tree.inode, name, false, false);
    } else {
      int size = 1 + world.random().nextInt(5_000);
      tree.begin(next -> next.put(name, 0L));
      try (OpenFile file = tree.writer.create(tree.inode, name, 0644, ROOT, true)) {
        tree.acknowledge();
        tree.begin(next -> next.put(name, (long) size));
        var _ = file.write(0, ByteBuffer.wrap(Content.of(size, size)));
      }
    }
  }

  private static void check(Tree tree, PosixFileSystem reader) throws AshlarException {
    int acknowledged = tree.acknowledged;
    int durable = tree.durable;
    List<MasterReply.Entry> entries = reader.readdir(tree.inode, "", 100).entries();
    Map<String, Long> seen =
        entries.stream()
            .collect(Collectors.toMap(MasterReply.Entry::name, entry -> entry.attr().size()));
    int prefix = requirePrefix(tree, seen, durable);
    if (prefix < acknowledged) {
      tree.lostAfter = Math.min(tree.lostAfter, prefix);
    }
    requireDurable(tree, prefix);
    if (!entries.isEmpty() && entries.getLast().attr().size() > 0) {
      checkContent(reader, entries.getLast().attr());
    }
  }

  /**
   * Returns the check for the listing, by path, of a snapshot of the root that begins now. It may
   * lack acknowledged operations, because a snapshot does not revoke the delegation of a silent
   * client.
   */
  Consumer<Map<String, Attr>> snapshotCheck() {
    int[] durable = trees.stream().mapToInt(tree -> tree.durable).toArray();
    return listing -> {
      for (int i = 0; i < durable.length; i++) {
        Tree tree = trees.get(i);
        String directory = "/" + tree.name + "/";
        Map<String, Long> seen = new TreeMap<>();
        listing.forEach((path, attr) -> {
          if (path.startsWith(directory)) {
            seen.put(path.substring(directory.length()), attr.size());
          }
        });
        requireDurable(tree, requirePrefix(tree, seen, durable[i]));
      }
    };
  }

  /** Returns the number of operations that a listing shows. */
  private static int requirePrefix(Tree tree, Map<String, Long> seen, int durable) {
    int prefix = tree.states.indexOf(seen);
    if (prefix < durable) {
      throw new Violation(
          "Tree "
              + tree.inode
              + " holds "
              + seen
              + ", which is no prefix of at least "
              + durable
              + " operations of "
              + tree.states);
    }
    return prefix;
  }

  private static void requireDurable(Tree tree, int prefix) {
    tree.durable = Math.max(tree.durable, prefix);
    if (tree.durable > tree.lostAfter) {
      throw new Violation(
          "Tree "
              + tree.inode
              + " showed only "
              + tree.lostAfter
              + " operations after more were acknowledged, yet "
              + tree.durable
              + " are durable");
    }
  }

  private static void checkContent(PosixFileSystem reader, Attr attr) throws AshlarException {
    try (OpenFile file = reader.open(attr.inode(), OpenMode.READ)) {
      ByteBuffer content = ByteBuffer.allocate((int) attr.size());
      var _ = file.read(0, content);
      if (!Arrays.equals(content.array(), Content.of(attr.size(), content.capacity()))) {
        throw new Violation("File " + attr.inode() + " has the wrong content");
      }
    }
  }
}
