package dev.ashlar.client.internal.delegation;

import dev.ashlar.client.internal.posix.HoldRegistry;
import dev.ashlar.client.internal.posix.OpenFileTable;
import dev.ashlar.client.internal.posix.SharedHandle;
import dev.ashlar.client.internal.posix.UnreportedLosses;
import dev.ashlar.client.internal.session.ClientLease;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Failures;
import dev.ashlar.client.internal.session.Mutex;
import dev.ashlar.client.internal.session.Waits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A write-back cache for directories that this client created. It queues their operations under a
 * {@link Delegation}, and orders all other operations behind the queued ones. Thread-safe; one lock
 * serializes everything about delegated inodes.
 *
 * <pre>
 * none --mkdir--> active --recall, idleness, little space, or an operation that crosses it--> empty
 * empty --mkdir--> active --revoked, or an operation is refused--> none, with a loss to report
 * </pre>
 *
 * <p>A null result means "ask the masters": the operations that affect the answer are committed.
 */
public final class WriteBack {
  private static final Logger LOG = LoggerFactory.getLogger(WriteBack.class);

  private static final long TICK_MS = 200;
  private static final long SECOND_NS = 1_000_000_000L;
  private static final long IDLE_NS = 60 * SECOND_NS;

  /** The pause in delegating after a recall. It outlasts the waiting client's longest backoff. */
  private static final long PAUSE_NS = 2 * SECOND_NS;

  /** With less free space, operations are synchronous, so that their callers get NO_SPACE. */
  private static final long MIN_FREE_BYTES = 8L * OperationQueue.MAX_BYTES;

  private final ClientServices services;
  private final World world;
  private final ClientLease lease;
  private final HoldRegistry holds;
  private final OpenFileTable files;
  private final boolean enabled;
  private final Mutex lock;
  private final HandleOwner handleOwner = new HandleOwner();
  private volatile @Nullable Delegation delegation;
  private long usedNs;
  private long spaceCheckedNs;

  /** The parent of the latest delegation. Its device class is checked for space. */
  private volatile long spaceDirectory;

  private long pausedUntilNs;

  // A loss fails the next change, which may rely on the lost ones, the next sync of everything, and
  // the next sync of each inode that it affects.
  private final UnreportedLosses losses = new UnreportedLosses();
  private @Nullable AshlarException lossForChange;
  private @Nullable AshlarException lossForSync;

  /** If not {@code enabled}, nothing is cached and all operations go to the masters. */
  public WriteBack(
      ClientServices services,
      ClientLease lease,
      HoldRegistry holds,
      OpenFileTable files,
      boolean enabled) {
    this.services = services;
    this.world = services.world();
    this.lease = lease;
    this.holds = holds;
    this.files = files;
    this.enabled = enabled;
    this.lock = new Mutex(world, services::writeProgress);
    this.pausedUntilNs = world.nanoTime();
    this.spaceCheckedNs = pausedUntilNs - SECOND_NS;
    lease.onLoss(
        clientLease -> endIf(d -> d.hold.clientLease() == clientLease, "its lease expired"));
    lease.onRevocation(inode ->
        endIf(d -> d.end() == inode, "another client needed them while this one did not answer"));
  }

  private void endIf(Predicate<Delegation> affected, String reason) {
    Delegation d = delegation;
    if (d != null && affected.test(d)) {
      d.queue.fail(new AshlarException(ErrorCode.LEASE_LOST, reason));
    }
  }

  /** Takes the lock, and makes sure that the cache is still valid. */
  private Mutex.Held enter() throws AshlarException {
    Delegation d = delegation;
    if (d != null && !d.isEmpty()) {
      lease.confirm();
    }
    Mutex.Held held = lock.lock(services.config().masterDeadline());
    abandonIfFailed();
    return held;
  }

  private void abandonIfFailed() {
    Delegation d = delegation;
    AshlarException cause = d == null ? null : d.queue.failure();
    if (d == null || cause == null) {
      return;
    }
    AshlarException loss =
        new AshlarException(
            ErrorCode.LEASE_LOST,
            "The latest changes to new directories were lost: " + cause.getMessage(),
            cause);
    if (d.abandon(loss, losses)) {
      LOG.warn("{}", loss.getMessage());
      lossForChange = loss;
      lossForSync = loss;
    }
    drop(d);
  }

  private void drop(Delegation d) {
    delegation = null;
    holds.drop(d.hold);
  }

  /** Whether only this client can have changed an inode. Takes no lock. */
  public boolean covers(long inode) {
    return covering(inode) != null;
  }

  private @Nullable Delegation covering(long inode) {
    Delegation d = delegation;
    return d != null && d.covers(inode) && d.queue.failure() == null ? d : null;
  }

  /**
   * The attributes of a delegated inode, which has no extended attributes. Never waits, unlike
   * {@link #getattr}.
   */
  public @Nullable Attr peek(long inode) {
    Delegation d = covering(inode);
    Node node = d == null ? null : d.cached(inode);
    return node == null ? null : node.attr;
  }

  private interface Query<T> {
    @Nullable T on(Delegation delegation, Node node) throws AshlarException;
  }

  /**
   * Answers a query from the cache. If it cannot, commits the inode's queued operations and returns
   * null.
   */
  private <T> @Nullable T query(long inode, Query<T> query) throws AshlarException {
    if (!covers(inode)) {
      return null;
    }
    try (var _ = enter()) {
      Delegation d = covering(inode);
      if (d == null) {
        return null;
      }
      usedNs = world.nanoTime();
      Node node = d.cached(inode);
      T answer = node == null ? null : query.on(d, node);
      if (answer == null) {
        d.awaitCommitted(inode);
      }
      return answer;
    }
  }

  public @Nullable Attr getattr(long inode) throws AshlarException {
    return query(inode, (_, node) -> node.attr);
  }

  public @Nullable String readlink(long inode) throws AshlarException {
    return query(inode, (_, node) -> node.target.isEmpty() ? null : node.target);
  }

  public @Nullable Attr lookup(long parent, String name) throws AshlarException {
    Delegation current = delegation;
    Node root = current == null ? null : current.tree.root(parent, name);
    if (root != null) {
      return getattr(root.inode());
    }
    return query(
        parent,
        (d, directory) -> {
          if (!directory.attr.isDirectory() || name.equals(".")) {
            return null;
          }
          Node node =
              name.equals("..")
                  ? d.tree.find(directory.parent)
                  : DelegatedTree.require(directory, name);
          if (node != null && node.external) {
            d.awaitCommitted(node.inode());
          }
          return node == null || node.external ? null : node.attr;
        });
  }

  public MasterReply.@Nullable Entries readdir(long inode, String after, int limit)
      throws AshlarException {
    return query(
        inode,
        (d, directory) -> {
          List<MasterReply.Entry> page = new ArrayList<>();
          for (Map.Entry<byte[], Node> entry :
              directory.entries.tailMap(FileNames.toBytes(after), false).entrySet()) {
            if (page.size() == limit) {
              return new MasterReply.Entries(page, true);
            }
            if (entry.getValue().external) {
              d.queue.await(d.queue.last(), false);
              return null;
            }
            page.add(
                new MasterReply.Entry(FileNames.fromBytes(entry.getKey()), entry.getValue().attr));
          }
          return directory.attr.isDirectory() ? new MasterReply.Entries(page, false) : null;
        });
  }

  /** Opens a file that is in memory. */
  public @Nullable MemoryHandle open(long inode, boolean writable) throws AshlarException {
    return query(
        inode,
        (d, node) -> {
          if (node.content != null) {
            return new MemoryHandle(handleOwner, node.content, writable);
          }
          if (writable && !node.attr.isDirectory()) {
            d.handOver(node);
          }
          return null;
        });
  }

  /** Leaves a file's attributes and content to the masters from now on. */
  public void handOver(long inode) throws AshlarException {
    var _ =
        query(
            inode,
            (d, node) -> {
              if (!node.attr.isDirectory()) {
                d.handOver(node);
              }
              return null;
            });
  }

  /**
   * Applies a change of names or attributes, and returns the attributes that its reply would have.
   */
  public @Nullable Attr tryApply(Command command) throws AshlarException {
    if (!enabled) {
      return null;
    }
    try (var _ = enter()) {
      Node node = apply(command);
      if (node != null && node.external && command instanceof Command.HardLink) {
        Objects.requireNonNull(delegation)
            .awaitCommitted(node.inode()); // only the masters know its size
        return files.current(services.masters().getattr(node.inode()));
      }
      if (node != null) {
        return node.attr;
      }
      return command instanceof Command.Mkdir mkdir && mayDelegate(mkdir.parent())
          ? delegate(mkdir)
          : null;
    }
  }

  /** A new file; its handle is null if the caller must open it. */
  public record Created(Attr attr, @Nullable MemoryHandle handle) {}

  public @Nullable Created tryCreate(Command.Mknod command) throws AshlarException {
    if (!enabled) {
      return null;
    }
    try (var _ = enter()) {
      Node node = apply(command);
      if (node == null) {
        return null;
      }
      MemoryFile file = Objects.requireNonNull(delegation).tryOpenEmpty(node);
      return new Created(
          node.attr, file == null ? null : new MemoryHandle(handleOwner, file, true));
    }
  }

  private @Nullable Node apply(Command command) throws AshlarException {
    AshlarException loss = lossForChange;
    lossForChange = null;
    Failures.rethrow(loss);
    Delegation d = delegation;
    if (d == null || d.isEmpty()) {
      return null;
    }
    Node node = d.queue.isShortOfSpace() || d.numbersUncertain ? null : d.tryApply(command);
    if (node != null) {
      usedNs = world.nanoTime();
      return node;
    }
    boolean frees = command instanceof Command.Unlink || command instanceof Command.Rmdir;
    if (d.tree.isAffectedBy(command)) {
      giveBack(d, frees);
    } else {
      drain(d, frees);
    }
    return null;
  }

  /** Waits for the queue. A change that frees space ignores NO_SPACE, and overtakes it. */
  private static void drain(Delegation d, boolean frees) throws AshlarException {
    try {
      d.queue.await(d.queue.last(), false);
    } catch (AshlarException e) {
      if (!frees || e.code() != ErrorCode.NO_SPACE) {
        throw e;
      }
    }
  }

  /** Commits the queue before a change of a file that is not delegated. */
  public void order(boolean frees) throws AshlarException {
    Delegation d = delegation;
    if (d != null && d.queue.failure() == null) {
      drain(d, frees);
    }
  }

  /** Makes all operations and writes so far durable, or reports that some were lost. */
  public void syncAll() throws AshlarException {
    sync(true, this::reportLoss);
  }

  /** Makes all operations so far durable, or reports that some on this inode were lost. */
  public void sync(long inode) throws AshlarException {
    sync(false, () -> losses.report(inode));
  }

  private void sync(boolean openFiles, Calls.Action<AshlarException> report)
      throws AshlarException {
    if (!enabled) {
      return;
    }
    Delegation d;
    try (var _ = lock.lock(services.config().masterDeadline())) {
      abandonIfFailed();
      report.run();
      d = delegation;
      if (d == null) {
        return;
      }
      if (openFiles) {
        d.queueContentDirtySince(world.nanoTime());
      }
    }
    try {
      drain(d, false);
    } catch (AshlarException e) {
      if (d.queue.failure() == null) {
        throw e;
      }
      try (var _ = lock.lock(services.config().masterDeadline())) {
        abandonIfFailed();
        report.run();
      }
      if (openFiles) {
        throw e; // another caller has taken the report
      }
    }
  }

  private void reportLoss() throws AshlarException {
    AshlarException loss = lossForSync;
    if (loss != null) {
      lossForSync = null;
      lossForChange = null;
      throw new AshlarException(loss.code(), loss.getMessage(), loss);
    }
  }

  private boolean mayDelegate(long directory) throws AshlarException {
    spaceDirectory = directory;
    return world.nanoTime() - pausedUntilNs >= 0 && hasSpace();
  }

  /** Asks the masters at most once a second. */
  private boolean hasSpace() throws AshlarException {
    if (world.nanoTime() - spaceCheckedNs < SECOND_NS) {
      return true;
    }
    boolean enough =
        services
                .masters()
                .query(new MasterRequest.StatFs("", spaceDirectory), MasterReply.Space.class)
                .usableFreeBytes()
            >= MIN_FREE_BYTES;
    spaceCheckedNs = world.nanoTime();
    if (!enough) {
      pausedUntilNs = spaceCheckedNs + PAUSE_NS;
    }
    return enough;
  }

  private Attr delegate(Command.Mkdir mkdir) throws AshlarException {
    services.masters().identifyQueries();
    return lease.call(clientLease -> {
      abandonIfFailed();
      Delegation d = Objects.requireNonNullElseGet(delegation, () -> start(clientLease));
      PosixReply.Delegated reply;
      try {
        reply =
            services
                .masters()
                .submit(new PosixCommand.Delegate(d.hold, mkdir), PosixReply.Delegated.class);
      } catch (AshlarException e) {
        if (e.code() == ErrorCode.TIMEOUT) {
          d.numbersUncertain = true;
        } // it may have used a number
        throw e;
      }
      if (reply.end() != 0) {
        d.addRoot(mkdir, reply);
        usedNs = world.nanoTime();
      }
      return reply.directory();
    });
  }

  private Delegation start(long clientLease) {
    Delegation d = new Delegation(services, files, holds.create(clientLease));
    holds.onRecall(d.hold, _ -> recall(d));
    delegation = d;
    world.startLight("ashlar-client-delegation", () -> maintain(d));
    return d;
  }

  private void recall(Delegation d) throws AshlarException {
    try (var _ = enter()) {
      pausedUntilNs = world.nanoTime() + PAUSE_NS;
      if (delegation == d) {
        giveBack(d, true);
      }
      pausedUntilNs = world.nanoTime() + PAUSE_NS;
    }
  }

  /** Commits the queue, and tells the masters that this client caches nothing any more. */
  private void giveBack(Delegation d, boolean dropIfFull) throws AshlarException {
    try {
      d.commitAndClear(dropIfFull);
    } catch (AshlarException e) {
      AshlarException cause = d.queue.failure();
      abandonIfFailed();
      if (cause != null && cause.code() == ErrorCode.NO_SPACE) {
        return;
      }
      throw e;
    }
    try {
      services.masters().run(new PosixCommand.ReturnDelegation(d.hold));
    } catch (AshlarException e) {
      drop(d); // a late return must not end a later delegation
      throw e;
    }
    if (d.isNearlyUsedUp() || d.numbersUncertain || d.queue.isShortOfSpace()) {
      drop(d);
    }
  }

  /** Periodically queues the writes to open files, and releases an unprofitable delegation. */
  private void maintain(Delegation d) {
    while (delegation == d && !lease.isClosed()) {
      try {
        Waits.sleep(world, TICK_MS);
        if (!d.isEmpty() || d.queue.failure() != null) {
          tick(d);
        }
      } catch (AshlarException e) {
        LOG.debug("A delegation could not be maintained, will retry: {}", e.getMessage());
      }
    }
  }

  private void tick(Delegation d) throws AshlarException {
    try (var _ = enter()) {
      if (delegation != d) {
        return;
      }
      long nowNs = world.nanoTime();
      d.queueContentDirtySince(nowNs - TICK_MS * 1_000_000);
      if (nowNs - usedNs > IDLE_NS
          || d.queue.isShortOfSpace()
          || (usedNs - spaceCheckedNs > 0 && !hasSpace())) {
        giveBack(d, false);
      }
    }
  }

  private final class HandleOwner implements MemoryHandle.Owner {
    @Override
    public Mutex.Held enter() throws AshlarException {
      return WriteBack.this.enter();
    }

    @Override
    public boolean tryWrite(MemoryFile file, long offset, ByteBuffer source)
        throws AshlarException {
      OperationQueue queue = Objects.requireNonNull(delegation).queue;
      queue.awaitRoom();
      usedNs = world.nanoTime();
      return !queue.isShortOfSpace() && file.tryWrite(offset, source, world);
    }

    @Override
    public void queueContent(MemoryFile file) {
      file.queueContent(Objects.requireNonNull(delegation).queue);
    }

    @Override
    public void handOver(Node node) throws AshlarException {
      Objects.requireNonNull(delegation).handOver(node);
    }

    @Override
    public SharedHandle openShared(long inode, boolean writable) throws AshlarException {
      return files.open(inode, writable);
    }

    @Override
    public void close(MemoryHandle handle) throws AshlarException {
      try (var _ = lock.lock(services.config().masterDeadline())) {
        abandonIfFailed();
        MemoryFile file = handle.file;
        if (file != null) {
          Objects.requireNonNull(delegation).close(file, handle);
        }
      }
    }
  }
}
