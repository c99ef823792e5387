package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.ClusterRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.TreeReply.Totals;
import dev.ashlar.protocol.security.IdentityRole;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The part of {@link Changes} that knows no extents and no chunks: the command's time, sender and
 * budget, and its writes of single rows. The <i>budget</i> bounds the rows that one log entry
 * processes, and a {@link Continuation} does the rest in later entries.
 *
 * <p>Inode rows and the {@link ClusterCounters} are buffered until the flush. Other rows are
 * written immediately, so that scans see them, and the {@link UndoLog} restores them. Snapshots are
 * not visible, so no command can change one.
 */
public abstract sealed class RowChanges extends Tables permits Changes {

  /** How far a ctime from a client's clock may be ahead of the log's time. */
  public static final long MAX_CLOCK_LEAD_NS = 5_000_000_000L;

  /** If the leader's clock is further behind the log's time than this, that time is set back. */
  public static final long MAX_SKEW_NS = 30_000_000_000L;

  private final WriteTxn txn;
  private final Tables stored;
  private final CopyOnWrite writer;
  private final Map<Long, Totals> reserved = new HashMap<>();
  private final Map<Long, PendingCharge> pendingCharges = new LinkedHashMap<>();
  private long nowNs;

  private final Map<Long, Optional<InodeRow>> inodes = new LinkedHashMap<>();
  private final Map<Long, Optional<GroupRow>> groups = new TreeMap<>();
  private final UndoLog undo;
  private final ClusterCounters counters;

  private final ClusterHeader before;
  private int level;
  private @Nullable Caller caller;
  private @Nullable IdentityRole role;
  private final WorkBudget budget;
  private Continuation.Owner owner = Continuation.Owner.NONE;
  private boolean unfinished;

  RowChanges(WriteTxn txn, Tables stored, long timeNs, int budget) {
    super(txn, txn, stored.reads());
    this.stored = stored;
    writer = new CopyOnWrite(txn, Tables.plain(txn));

    this.budget = new WorkBudget(budget);
    this.txn = txn;
    before = header();
    level = before.level();
    reads().limitTo(budget, level >= OldLevel.READ_BUDGET);
    boolean corrected =
        level >= OldLevel.CLOCK_RECOVERY && before.row().timeNs() - timeNs > MAX_SKEW_NS;
    nowNs = corrected ? timeNs : Math.max(before.row().timeNs(), timeNs);
    counters = new ClusterCounters(before.row(), nowNs);
    undo = new UndoLog(txn);
  }

  /** The tables with the snapshots, and without the buffered changes of this command. */
  public Tables stored() {
    return stored;
  }

  /** By directory, the usage that this command has reserved under quotas so far. */
  public Map<Long, Totals> reserved() {
    return reserved;
  }

  /** By inode, the changed charges. {@link Changes#flush} stores those that still apply. */
  public Map<Long, PendingCharge> pendingCharges() {
    return pendingCharges;
  }

  /** An upper bound of a file's version in any snapshot; -1 if no snapshot has the file. */
  public long newestFrozenVersion(long inode) {
    InodeRow row = writer.newestFrozen(inode);
    return row == null ? -1 : row.attr().version();
  }

  /** The command's time. It decreases only to correct a skew above {@link #MAX_SKEW_NS}. */
  public long nowNs() {
    return nowNs;
  }

  /** The sender of the command; null for the leader's own, and without credentials. */
  public @Nullable Caller caller() {
    return caller;
  }

  public void caller(@Nullable Caller sender, @Nullable IdentityRole itsRole) {
    caller = sender;
    role = itsRole;
  }

  /** Whether the sender is a client without this role. Always false below feature level 5. */
  public boolean lacksRole(IdentityRole needed) {
    return level >= OldLevel.GUARDS && caller != null && role != needed;
  }

  /**
   * How many more extents, chunks, holds, locks or other rows of an open-ended set this entry may
   * process. Entries below level 4 were written without a bound and must replay that way.
   */
  public int budget() {
    return limit(budget.left());
  }

  /**
   * Whether this command is applied with a feature, which is a constant of {@link FeatureLevel}.
   */
  public boolean has(int feature) {
    return level >= feature;
  }

  /** A limit on the items of one command or file. Entries below level 4 had none. */
  public int limit(int max) {
    return has(OldLevel.ENTRY_BUDGET) ? max : Integer.MAX_VALUE;
  }

  /** The reply to store for a refused command. Entries below level 5 stored no reason. */
  public ErrorReply reply(Refusal refusal) {
    return has(OldLevel.ERROR_REASONS) ? refusal.reply() : refusal.reply().withoutReason();
  }

  public void spend(int units) {
    budget.spend(has(OldLevel.ENTRY_BUDGET) ? units : 0);
  }

  /**
   * Charges the budget with the rows that walks have read, and with those that {@link
   * Changes#flush} will update above the changed inodes. Commands call this between their items.
   */
  public void spendReads() {
    if (level >= OldLevel.READ_BUDGET) {
      budget.spendReads(this);
    }
  }

  /** The command that this log entry belongs to. */
  public Continuation.Owner owner() {
    return owner;
  }

  public void owner(Continuation.Owner command) {
    owner = command;
  }

  /** Defers work to later log entries. The command's reply waits for it. */
  public void continueLater(Continuation continuation) {
    store(owner, continuation);
    unfinished = true;
  }

  /** Defers work to later log entries. No reply waits for it. */
  public void cleanUpLater(Continuation continuation) {
    store(Continuation.Owner.NONE, continuation);
  }

  private void store(Continuation.Owner under, Continuation continuation) {
    Caller sender = role == IdentityRole.MASTER && level >= OldLevel.GUARDS ? null : caller;
    insert(
        Table.CONTINUATIONS.key(under.client(), under.seq(), counters.nextEpoch()),
        new Continuation.Row(continuation, sender));
  }

  /** Whether {@link #continueLater} was called. */
  public boolean isUnfinished() {
    return unfinished;
  }

  /** Deletes all rows with a prefix that is never reused, deferring those beyond the budget. */
  public void deleteAll(byte[] prefix) {
    if (!forEachKey(prefix, this::delete)) {
      cleanUpLater(new Continuation.DeleteRows(prefix));
    }
  }

  /**
   * Passes keys with a prefix to an action that deletes their rows, as far as the budget reaches.
   * Returns whether none is left.
   */
  public boolean forEachKey(byte[] prefix, Consumer<byte[]> action) {
    for (byte[] key : keys(prefix, (int) Math.min(Integer.MAX_VALUE, budget() + 1L))) {
      if (budget() == 0) {
        return false;
      }
      spend(1);
      action.accept(key);
    }
    return true;
  }

  public abstract OldRows oldRows();

  final UndoLog undo() {
    return undo;
  }

  /** The first inode number that this command can allocate. */
  final long firstNewInode() {
    return before.row().nextInode();
  }

  final Set<Long> changedInodes() {
    return inodes.keySet();
  }

  /** Stores the cluster row and the buffered inodes. */
  final void flushRows() {
    ClusterHeader after = new ClusterHeader(cluster(), level);
    if (!after.equals(before)) {
      txn.put(Table.CLUSTER.key(), after.encode());
    }
    inodes.forEach((inode, row) -> {
      byte[] key = Table.INODES.key(inode);
      row.ifPresentOrElse(r -> writer.put(key, Encoding.encode(r)), () -> writer.delete(key));
    });
  }

  /** The time of the previous command. */
  public long previousTimeNs() {
    return before.row().timeNs();
  }

  /** Adds a key to an index or removes it. Bypasses the undo log, so use it only in a flush. */
  void setMember(byte[] key, boolean member) {
    if (member) {
      txn.put(key, new byte[0]);
    } else {
      txn.delete(key);
    }
  }

  /**
   * Declares that the command can no longer be refused. From here on no undo log is kept, so an
   * edit of any number of extents takes little memory.
   */
  public void accept() {
    undo.accept();
  }

  /** Restores every row that was written. This object must not be used afterwards. */
  public void rollBack() {
    undo.rollBack();
  }

  public void put(byte[] key, Record row) {
    put(key, Encoding.encode(row));
  }

  public void put(byte[] key, byte[] value) {
    if (stores(key)) {
      undo.remember(key, false);
      writer.put(key, value);
    }
  }

  /** False for a row that the release of an old log entry did not have. */
  boolean stores(byte[] key) {
    return level >= FeatureLevel.PREVIOUS || oldRows().hasRow(key);
  }

  /** Writes a row whose key is known to be unused, which saves a lookup for the undo log. */
  public void insert(byte[] key, Record row) {
    undo.remember(key, true);
    writer.put(key, Encoding.encode(row));
  }

  public void delete(byte[] key) {
    undo.remember(key, false);
    writer.delete(key);
  }

  @Override
  public int level() {
    return level;
  }

  /** Raises the feature level; it never falls. */
  public void raiseLevel(int to) {
    level = Math.max(level, to);
  }

  @Nullable FileMap storedFileMap(long inode) {
    return super.fileMap(inode);
  }

  @Override
  public ClusterRow cluster() {
    return counters.row();
  }

  public ClusterCounters counters() {
    return counters;
  }

  /**
   * Runs a delegated operation with the time and inode number that its client assigned to it.
   *
   * @param inode 0 if it creates none
   */
  public <T> T asDelegated(long inode, long timeNs, Supplier<T> operation) {
    long logTimeNs = nowNs;
    nowNs = Math.min(timeNs, logTimeNs + MAX_CLOCK_LEAD_NS);
    counters.delegateInode(inode);
    try {
      return operation.get();
    } finally {
      nowNs = logTimeNs;
      counters.delegateInode(0);
    }
  }

  @Override
  public @Nullable InodeRow inode(long inode) {
    Optional<InodeRow> held = inodes.get(inode);
    return held == null ? super.inode(inode) : held.orElse(null);
  }

  public void putInode(InodeRow row) {
    inodes.put(row.attr().inode(), Optional.of(row));
    budget.changedIn(row.parent());
  }

  public void removeInode(long inode) {
    inodes.put(inode, Optional.empty());
  }

  public void putAttr(InodeRow row, Attr attr) {
    putInode(new InodeRow(attr, row.parent(), row.name(), row.target()));
  }

  @Override
  public @Nullable GroupRow group(long group) {
    return groups.computeIfAbsent(group, id -> Optional.ofNullable(super.group(id))).orElse(null);
  }

  public void putGroup(GroupRow row) {
    groups.put(row.id(), Optional.of(row));
    put(Table.GROUPS.key(row.id()), row);
  }
}
