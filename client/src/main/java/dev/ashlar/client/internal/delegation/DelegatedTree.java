package dev.ashlar.client.internal.delegation;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The client's in-memory copy of its delegated directories. It applies simple commands locally,
 * exactly as the masters will later, and leaves all other commands to the masters. The caller
 * serializes all calls but {@link #find} and {@link #root}.
 */
final class DelegatedTree {
  /** Far below the masters' limit, which also counts the directories above the tree. */
  private static final int MAX_DEPTH = 1_024;

  private static final int MAX_TARGET_BYTES = 4_095;

  /** Applies a command, and returns the inode that its reply would show. */
  @FunctionalInterface
  interface Effect {
    Node apply(long newInode, long nowNs);
  }

  /**
   * A command that will succeed.
   *
   * @param changed the existing inodes that it changes
   * @param victim the inode that loses a name, if any
   */
  record Plan(List<Node> changed, @Nullable Node victim, boolean creates, Effect effect) {}

  private record Name(long parent, String name) {}

  private final Map<Long, Node> nodes = new ConcurrentHashMap<>();

  /** The names of the delegated directories whose parents are not delegated. */
  private final Map<Name, Node> roots = new ConcurrentHashMap<>();

  @Nullable Node find(long inode) {
    return nodes.get(inode);
  }

  @Nullable Node directory(long inode) {
    Node node = nodes.get(inode);
    return node != null && node.attr.isDirectory() ? node : null;
  }

  @Nullable Node root(long parent, String name) {
    return roots.get(new Name(parent, name));
  }

  void addRoot(Command.Mkdir command, PosixReply.Delegated reply) {
    Node root = new Node(reply.directory());
    root.parent = command.parent();
    root.policy = reply.policy();
    nodes.put(root.inode(), root);
    roots.put(new Name(command.parent(), command.name()), root);
  }

  Collection<Node> nodes() {
    return nodes.values();
  }

  void clear() {
    nodes.clear();
    roots.clear();
  }

  /** Whether the masters, in applying this command, would change a cached directory. */
  boolean isAffectedBy(Command command) {
    return switch (command) {
      case Command.Mkdir m -> directory(m.parent()) != null;
      case Command.Mknod m -> directory(m.parent()) != null;
      case Command.Symlink m -> directory(m.parent()) != null;
      case Command.Unlink m -> directory(m.parent()) != null;
      case Command.Rmdir m -> includes(m.parent(), m.name());
      case Command.Rename m ->
          includes(m.parent(), m.name()) || includes(m.newParent(), m.newName());
      case Command.HardLink m -> directory(m.parent()) != null || find(m.inode()) != null;
      case Command.SetXattr m -> directory(m.inode()) != null;
      case PosixCommand.MakeSpecial m -> isAffectedBy(m.node());
      case PosixCommand.RenameWithWhiteout m -> isAffectedBy(m.rename());
      case Command.SetAttr m -> {
        Node node = find(m.inode());
        yield node != null && !node.external;
      }
      default -> true; // returning the delegation first is always safe
    };
  }

  private boolean includes(long parent, String name) {
    return directory(parent) != null || root(parent, name) != null;
  }

  /** Returns null if the masters must decide, and throws the common errors itself. */
  @Nullable Plan plan(Command command) throws AshlarException {
    return switch (command) {
      case Command.Mkdir m ->
          create(
              m.parent(),
              m.name(),
              new NewInode(FileType.DIRECTORY, m.mode() & 07777, m.uid(), m.gid(), "", 0));
      case Command.Mknod m ->
          create(
              m.parent(),
              m.name(),
              new NewInode(FileType.FILE, m.mode() & 07777, m.uid(), m.gid(), "", 0));
      case Command.Symlink m -> symlink(m);
      case PosixCommand.MakeSpecial m -> special(m);
      case Command.HardLink m -> link(m);
      case Command.Unlink m -> remove(m.parent(), m.name(), false);
      case Command.Rmdir m -> remove(m.parent(), m.name(), true);
      case Command.Rename m -> rename(m);
      case Command.SetAttr m -> set(m);
      default -> null;
    };
  }

  /**
   * @param target that of a symbolic link, else empty
   * @param rdev the number of a device, which is stored as its version
   */
  private record NewInode(FileType type, int mode, int uid, int gid, String target, long rdev) {
    Node in(Node parent, long inode, long nowNs) {
      boolean directory = type == FileType.DIRECTORY;
      Node node =
          new Node(
              new Attr(
                  inode,
                  type,
                  directory ? mode | (parent.attr.mode() & Attrs.SET_GID) : mode,
                  uid,
                  Attrs.group(parent.attr, gid),
                  directory ? 2 : 1,
                  FileNames.toBytes(target).length,
                  rdev,
                  nowNs,
                  nowNs,
                  nowNs,
                  type == FileType.FILE ? parent.policy : ""));
      node.policy = parent.policy;
      node.target = target;
      return node;
    }
  }

  private @Nullable Plan create(long directory, String name, NewInode created)
      throws AshlarException {
    Node parent = directory(directory);
    if (parent == null || parent.depth >= MAX_DEPTH) {
      return null;
    }
    requireFree(parent, name);
    return new Plan(
        List.of(parent),
        null,
        true,
        (inode, nowNs) -> {
          Node node = created.in(parent, inode, nowNs);
          nodes.put(inode, node);
          attach(parent, name, node, nowNs);
          return node;
        });
  }

  private @Nullable Plan symlink(Command.Symlink m) throws AshlarException {
    byte[] target = FileNames.toBytes(m.target());
    if (target.length == 0
        || target.length > MAX_TARGET_BYTES
        || !FileNames.isByteString(m.target())
        || !FileNames.fromBytes(target).equals(m.target())) {
      return null;
    }
    return create(
        m.parent(),
        m.name(),
        new NewInode(FileType.SYMLINK, 0777, m.uid(), m.gid(), m.target(), 0));
  }

  private @Nullable Plan special(PosixCommand.MakeSpecial m) throws AshlarException {
    Command.Mknod file = m.node();
    NodeType type = NodeType.ofMode(file.mode());
    if (!type.isSpecial() || m.rdev() >>> Integer.SIZE != 0) {
      return null;
    }
    int mode = type.modeBits() | (file.mode() & 07777);
    long rdev = type.isDevice() ? m.rdev() : 0;
    return create(
        file.parent(),
        file.name(),
        new NewInode(FileType.FILE, mode, file.uid(), file.gid(), "", rdev));
  }

  private @Nullable Plan link(Command.HardLink m) throws AshlarException {
    Node parent = directory(m.parent());
    Node file = find(m.inode());
    if (parent == null || file == null || file.attr.isDirectory()) {
      return null;
    }
    requireFree(parent, m.name());
    return new Plan(
        List.of(parent, file),
        null,
        false,
        (_, nowNs) -> {
          file.attr = Attrs.links(file.attr, file.attr.links() + 1, nowNs);
          attach(parent, m.name(), file, nowNs);
          return file;
        });
  }

  private @Nullable Plan remove(long directory, String name, boolean isDirectory)
      throws AshlarException {
    Node parent = directory(directory);
    if (parent == null) {
      return null;
    }
    Node victim = require(parent, name);
    requireRemovable(victim, name, isDirectory);
    return new Plan(
        List.of(parent, victim),
        victim,
        false,
        (_, nowNs) -> {
          unlink(parent, name, victim, nowNs);
          return parent;
        });
  }

  private @Nullable Plan rename(Command.Rename m) throws AshlarException {
    Node from = directory(m.parent());
    Node to = directory(m.newParent());
    if (from == null || to == null || m.exchange()) {
      return null;
    }
    Node source = require(from, m.name());
    FileNames.check(m.newName());
    Node target = to.child(m.newName());
    if (source == target || isWithin(to, source)) {
      return null;
    }
    if (m.noReplace()) {
      requireFree(to, m.newName());
    }
    if (target != null) {
      requireRemovable(target, m.newName(), source.attr.isDirectory());
    }
    return new Plan(
        target == null ? List.of(from, to, source) : List.of(from, to, source, target),
        target,
        false,
        (_, nowNs) -> {
          if (target != null) {
            unlink(to, m.newName(), target, nowNs);
          }
          detach(from, m.name(), source, nowNs);
          attach(to, m.newName(), source, nowNs);
          source.attr = Attrs.links(source.attr, source.attr.links(), nowNs);
          return source;
        });
  }

  private boolean isWithin(Node directory, Node ancestor) {
    for (Node node = directory; node != null; node = find(node.parent)) {
      if (node == ancestor) {
        return true;
      }
    }
    return false;
  }

  private @Nullable Plan set(Command.SetAttr m) {
    Node node = find(m.inode());
    if (node == null || node.external || m.mask() >= 2 * Command.SetAttr.MODIFIED || m.mask() < 0) {
      return null;
    }
    return new Plan(
        List.of(node),
        null,
        false,
        (_, nowNs) -> {
          node.attr = Attrs.set(node.attr, m, nowNs);
          return node;
        });
  }

  private static void attach(Node parent, String name, Node node, long nowNs) {
    parent.entries.put(FileNames.toBytes(name), node);
    parent.attr = Attrs.entries(parent.attr, 1, node.attr.isDirectory() ? 1 : 0, nowNs);
    node.parent = parent.inode();
    node.depth = parent.depth + 1;
  }

  private static void detach(Node parent, String name, Node node, long nowNs) {
    parent.entries.remove(FileNames.toBytes(name));
    parent.attr = Attrs.entries(parent.attr, -1, node.attr.isDirectory() ? -1 : 0, nowNs);
  }

  private void unlink(Node parent, String name, Node node, long nowNs) {
    detach(parent, name, node, nowNs);
    node.attr = Attrs.links(node.attr, node.attr.isDirectory() ? 0 : node.attr.links() - 1, nowNs);
    if (node.attr.links() == 0) {
      nodes.remove(node.inode());
    }
  }

  static Node require(Node parent, String name) throws AshlarException {
    FileNames.check(name);
    Node node = parent.child(name);
    if (node == null) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND, name + ": no such file or directory", ErrorReason.NO_SUCH_NAME, "");
    }
    return node;
  }

  private static void requireFree(Node parent, String name) throws AshlarException {
    FileNames.check(name);
    if (parent.child(name) != null) {
      throw new AshlarException(ErrorCode.EXISTS, name + ": already exists");
    }
  }

  private static void requireRemovable(Node node, String name, boolean asDirectory)
      throws AshlarException {
    if (node.attr.isDirectory() != asDirectory) {
      throw asDirectory
          ? new AshlarException(ErrorCode.NOT_DIRECTORY, name + ": not a directory")
          : new AshlarException(ErrorCode.IS_DIRECTORY, name + ": is a directory");
    }
    if (!node.entries.isEmpty()) {
      throw new AshlarException(ErrorCode.NOT_EMPTY, name + ": directory not empty");
    }
  }
}
