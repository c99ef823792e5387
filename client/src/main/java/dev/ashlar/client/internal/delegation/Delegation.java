package dev.ashlar.client.internal.delegation;

import dev.ashlar.client.internal.posix.OpenFileTable;
import dev.ashlar.client.internal.posix.SharedHandle;
import dev.ashlar.client.internal.posix.UnreportedLosses;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The client's state of one delegation: the inode numbers that it may assign, the cached tree, the
 * open files and the queue of uncommitted operations. Guarded by the lock of {@link WriteBack},
 * except for the queue, {@link #covers}, {@link #cached} and {@link DelegatedTree#root}.
 */
final class Delegation {
  /** Bounds the memory of open files, and the holds that a recall has to take. */
  private static final int MAX_OPEN_FILES = 256;

  /** With fewer inode numbers left, the next directory gets a new range. */
  private static final int MIN_NUMBERS = 1_024;

  final PosixCommand.Hold hold;
  final OperationQueue queue;
  final DelegatedTree tree = new DelegatedTree();
  private final World world;
  private final OpenFileTable files;
  private final Set<MemoryFile> open = new LinkedHashSet<>();

  /** Whether the masters may have used an inode number that this client does not know of. */
  boolean numbersUncertain;

  // The cache has the inodes from first to next. The numbers from next to end are still unused.
  private volatile long first;
  private volatile long next;
  private volatile long end;

  Delegation(ClientServices services, OpenFileTable files, PosixCommand.Hold hold) {
    this.world = services.world();
    this.files = files;
    this.hold = hold;
    this.queue = new OperationQueue(services, hold);
  }

  boolean covers(long inode) {
    return inode >= first && inode < next;
  }

  boolean isEmpty() {
    return first == next;
  }

  /** The number by which the masters name this range. */
  long end() {
    return end;
  }

  boolean isNearlyUsedUp() {
    return end - next < MIN_NUMBERS;
  }

  /** The node of an inode whose attributes are known here. */
  @Nullable Node cached(long inode) {
    Node node = tree.find(inode);
    return node == null || node.external ? null : node;
  }

  void addRoot(Command.Mkdir command, PosixReply.Delegated reply) {
    if (isEmpty()) {
      first = reply.directory().inode();
    }
    next = reply.directory().inode() + 1;
    end = reply.end();
    tree.addRoot(command, reply);
  }

  /** Queues a command and returns its result, or returns null if the masters must apply it. */
  @Nullable Node tryApply(Command command) throws AshlarException {
    DelegatedTree.Plan plan = tree.plan(command);
    if (plan == null || (plan.creates() && next == end)) {
      return null;
    }
    queue.awaitRoom();
    Node victim = plan.victim();
    if (victim != null && victim.content != null) {
      handOver(victim); // only a hold keeps an open file that has no name
    }
    for (Node node : plan.changed()) {
      if (node.content != null) {
        node.content.queueContent(queue);
      }
    }
    long inode = plan.creates() ? next : 0;
    long nowNs = world.wallNs();
    long sequence = queue.add(command, inode, nowNs);
    Node result = plan.effect().apply(inode, nowNs);
    if (plan.creates()) {
      next = inode + 1;
    }
    plan.changed().forEach(node -> node.lastOperation = sequence);
    result.lastOperation = sequence;
    return result;
  }

  /** Returns the content of an empty file in memory, or null if too many are open. */
  @Nullable MemoryFile tryOpenEmpty(Node node) {
    if (open.size() == MAX_OPEN_FILES) {
      return null;
    }
    MemoryFile file = new MemoryFile(node);
    node.content = file;
    open.add(file);
    return file;
  }

  void close(MemoryFile file, MemoryHandle handle) {
    file.queueContent(queue);
    file.handles.remove(handle);
    handle.file = null;
    if (file.handles.isEmpty()) {
      forget(file);
    }
  }

  private void forget(MemoryFile file) {
    file.node.content = null;
    open.remove(file);
  }

  /** Queues the content of the open files that have been dirty since a time. */
  void queueContentDirtySince(long timeNs) {
    open.stream()
        .filter(file -> file.isDirtySince(timeNs))
        .forEach(file -> file.queueContent(queue));
  }

  /** Waits until all queued operations on an inode are committed, including its removal. */
  void awaitCommitted(long inode) throws AshlarException {
    Node node = tree.find(inode);
    queue.await(node == null ? queue.last() : node.lastOperation, false);
  }

  /** Commits a file and stops caching it. Its open handles become ordinary handles. */
  void handOver(Node node) throws AshlarException {
    MemoryFile file = node.content;
    if (file != null) {
      file.queueContent(queue);
    }
    queue.await(node.lastOperation, false);
    if (file != null) {
      List<SharedHandle> opened = new ArrayList<>();
      try {
        for (MemoryHandle handle : file.handles) {
          opened.add(files.open(node.inode(), handle.writable()));
        }
      } catch (AshlarException e) {
        opened.forEach(files::closeInBackground);
        throw e;
      }
      for (int i = 0; i < opened.size(); i++) {
        file.handles.get(i).shared = opened.get(i);
        file.handles.get(i).file = null;
      }
      forget(file);
    }
    node.external = true;
  }

  /** Commits everything and empties the cache. The unused numbers stay. */
  void commitAndClear(boolean dropIfFull) throws AshlarException {
    queueContentDirtySince(world.nanoTime());
    queue.await(queue.last(), dropIfFull);
    for (MemoryFile file : List.copyOf(open)) {
      handOver(file.node);
    }
    tree.clear();
    first = next;
  }

  /** Ends the delegation without committing. Returns whether that loses anything. */
  boolean abandon(AshlarException loss, UnreportedLosses losses) {
    queue.fail(loss);
    tree.nodes().stream()
        .filter(node ->
            node.lastOperation > queue.committed()
                || (node.content != null && node.content.isDirty()))
        .forEach(node -> losses.add(node.inode(), loss));
    boolean lost = queue.committed() < queue.last();
    for (MemoryFile file : open) {
      boolean damaged = file.isDirty() || file.node.lastOperation > queue.committed();
      lost |= damaged;
      for (MemoryHandle handle : file.handles) {
        handle.failure = damaged ? loss : null;
        handle.file = null;
      }
    }
    open.clear();
    tree.clear();
    first = next;
    return lost;
  }
}
