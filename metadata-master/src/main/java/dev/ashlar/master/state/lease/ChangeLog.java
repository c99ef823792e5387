package dev.ashlar.master.state.lease;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.PosixReply.ChangeKind;
import dev.ashlar.protocol.message.PosixReply.EntryChange;
import dev.ashlar.protocol.message.PosixReply.LoggedChange;
import dev.ashlar.protocol.message.PosixRequest.ReadChanges;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The most recent changes to files and directories. The log is replicated, so a failover causes no
 * gap, and it is written only while a client lease exists. Positions count encoded bytes.
 */
public final class ChangeLog {
  /** The event to log for a command that has changed no directory entry. */
  public record Event(ChangeKind kind, long inode) {
    public static final Event NONE = new Event(ChangeKind.MODIFIED, 0);
  }

  /** Older changes are deleted. */
  public static final int CAPACITY_BYTES = 8 << 20;

  static final int PAGE_BYTES = 64 << 10;

  /** A change to a file with hard links is logged under this many of its names. */
  private static final int MAX_NAMES = 64;

  /** Deeper paths are shortened, and reported to every recursive reader. */
  private static final int MAX_DEPTH = 512;

  /**
   * @param first the position since which the log has been written without a pause
   */
  record Head(int readers, long first, long next) {}

  /**
   * @param ancestors the directories above the entry, nearest first
   */
  public record Row(LoggedChange change, long client, long[] ancestors) {
    /** Whether the ancestors are incomplete. */
    public boolean isCut() {
      return ancestors.length == MAX_DEPTH;
    }

    public boolean isDirectoryMove() {
      EntryChange entry = change.entry();
      return entry.directory()
          && (entry.kind() == ChangeKind.MOVED_FROM || entry.kind() == ChangeKind.MOVED_TO);
    }

    public boolean matches(ReadChanges m) {
      long[] files = m.files();
      return client != m.exceptClient()
          && !(m.metadataOnly() && change.entry().kind() == ChangeKind.MODIFIED)
          && (files == null
              || Arrays.binarySearch(files, change.entry().inode()) >= 0
              || (m.directoryMoves() && isDirectoryMove()))
          && (change.entry().inode() == m.inode()
              || change.entry().parent() == m.inode()
              || (m.recursive() && (isCut() || isBelow(m.inode()))));
    }

    private boolean isBelow(long directory) {
      for (long ancestor : ancestors) {
        if (ancestor == directory) {
          return true;
        }
      }
      return false;
    }
  }

  private ChangeLog() {}

  static Head head(Tables t) {
    return t.getOrDefault(Head.class, Table.CHANGE_LOG_HEAD.key(), new Head(0, 0, 0));
  }

  public static void countReaders(Changes c, int added) {
    Head head = head(c);
    // After a pause, skipping a position makes every earlier one report a gap.
    c.put(
        Table.CHANGE_LOG_HEAD.key(),
        head.readers == 0
            ? new Head(added, head.next + 1, head.next + 1)
            : new Head(head.readers + added, head.first, head.next));
  }

  /** Logs a successful command, which changed the directory entries in {@code names}. */
  public static void record(Changes c, long client, Event event, List<EntryChange> names) {
    append(
        c,
        client,
        () ->
            names.isEmpty() && event.inode() != 0
                ? perName(c, event.kind(), event.inode())
                : names);
  }

  /** Logs a change of content, which also changed the entries in {@code names}, for a client. */
  public static void recordContent(Changes c, long client, long inode, List<EntryChange> names) {
    record(c, client, new Event(ChangeKind.MODIFIED, inode), names);
  }

  /** Logs files of a pack: those that got new content, and the entries of those that got a name. */
  public static void recordPack(
      Changes c, long client, List<Long> modified, List<EntryChange> names) {
    append(
        c,
        client,
        () ->
            Stream.concat(
                    modified.stream()
                        .flatMap(inode -> perName(c, ChangeKind.MODIFIED, inode).stream()),
                    names.stream())
                .toList());
  }

  private static void append(Changes c, long client, Supplier<List<EntryChange>> changes) {
    Head head = head(c);
    if (head.readers == 0) {
      return;
    }
    long next = head.next;
    Map<Long, InodeRow> directories = new HashMap<>();
    for (EntryChange change : changes.get()) {
      if (next - head.next > CAPACITY_BYTES && c.level() >= OldLevel.READ_BUDGET) {
        break; // every reader gets a gap
      }
      byte[] row = RecordCodec.encode(locate(c, client, change, directories));
      c.put(Table.CHANGE_LOG.key(next), row);
      next += row.length;
    }
    if (next != head.next) {
      c.put(Table.CHANGE_LOG_HEAD.key(), new Head(head.readers, head.first, next));
    }
    if (next > CAPACITY_BYTES && next / PAGE_BYTES != head.next / PAGE_BYTES) {
      byte[] firstKept = Table.CHANGE_LOG.key(next - CAPACITY_BYTES);
      c.keysBetween(Table.CHANGE_LOG.key(), firstKept, Integer.MAX_VALUE).forEach(c::delete);
    }
  }

  private static List<EntryChange> perName(Tables t, ChangeKind kind, long inode) {
    InodeRow row = t.inode(inode);
    if (row == null
        || row.attr().links() == 0
        || (kind == ChangeKind.MODIFIED && t.isBeingEdited(inode))) {
      return List.of();
    }
    List<EntryChange> changes = new ArrayList<>();
    changes.add(new EntryChange(kind, inode, row.parent(), row.name(), row.attr().isDirectory()));
    if (row.attr().links() > 1) {
      for (byte[] key : t.keys(Table.LINKS.key(inode), MAX_NAMES - 1)) {
        changes.add(new EntryChange(kind, inode, Keys.number(key, 1), Keys.name(key, 2), false));
      }
    }
    return changes;
  }

  /** A directory's row, or its previous row if this command has pruned the directory. */
  private static InodeRow presentOrRemoved(Changes c, long directory) {
    InodeRow row = c.inode(directory);
    return row != null
        ? row
        : Inodes.existing(c.level() < OldLevel.OBJECT_EVENTS ? c : c.stored(), directory);
  }

  private static Row locate(
      Changes c, long client, EntryChange change, Map<Long, InodeRow> directories) {
    List<Long> ancestors = new ArrayList<>();
    List<String> names = new ArrayList<>(List.of(change.name()));
    long directory = change.parent();
    while (directory != 0 && ancestors.size() < MAX_DEPTH) {
      ancestors.add(directory);
      c.reads().count(1);
      InodeRow row = directories.computeIfAbsent(directory, inode -> presentOrRemoved(c, inode));
      directory = row.parent();
      if (directory != 0) {
        names.add(row.name());
      }
    }
    String path = (directory == 0 ? "/" : ".../") + String.join("/", names.reversed());
    return new Row(
        new LoggedChange(change, path, c.nowNs()),
        client,
        ancestors.stream().mapToLong(Long::longValue).toArray());
  }
}
