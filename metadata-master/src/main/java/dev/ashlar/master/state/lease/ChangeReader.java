package dev.ashlar.master.state.lease;

import dev.ashlar.master.state.table.Encoding;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.PosixReply.ChangePage;
import dev.ashlar.protocol.message.PosixReply.LoggedChange;
import dev.ashlar.protocol.message.PosixRequest.ReadChanges;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;

/**
 * Reads the {@link ChangeLog}. Recent rows stay decoded, because all watchers read the same ones.
 * Thread-safe.
 */
public final class ChangeReader {
  private static final int CACHED_BYTES = 1 << 20;

  /** A row, and the position of the one after it. */
  public record Entry(ChangeLog.Row row, long next) {}

  /** Rows in the change log are immutable, so the cache needs no invalidation. */
  private final SequencedMap<Long, Entry> cache = new LinkedHashMap<>();

  private long cachedBytes;

  /** The position of the next change. */
  public static long end(Tables t) {
    return ChangeLog.head(t).next();
  }

  /** Whether all changes from a position on are still in the log. */
  public static boolean reaches(Tables t, long position) {
    ChangeLog.Head head = ChangeLog.head(t);
    return position == head.next()
        || (position >= head.first() && t.bytes(Table.CHANGE_LOG.key(position)) != null);
  }

  /** The row at a position that the log {@link #reaches}, other than its end. */
  public synchronized Entry at(Tables t, long position) {
    Entry entry = cache.get(position);
    if (entry == null) {
      byte[] value = Objects.requireNonNull(t.bytes(Table.CHANGE_LOG.key(position)));
      entry = new Entry(Encoding.decode(ChangeLog.Row.class, value), position + value.length);
      cache.put(position, entry);
      cachedBytes += value.length;
      while (cachedBytes > CACHED_BYTES) {
        Map.Entry<Long, Entry> oldest = cache.pollFirstEntry();
        cachedBytes -= oldest.getValue().next - oldest.getKey();
      }
    }
    return entry;
  }

  public ChangePage read(Tables t, ReadChanges m) {
    long[] files = m.files();
    if (files != null && files.length > ReadChanges.MAX_FILES) {
      throw new Refusal(
          ErrorCode.TOO_LARGE, "One request can watch at most " + ReadChanges.MAX_FILES + " files");
    }
    long end = end(t);
    if (m.position() == ReadChanges.NOW || !reaches(t, m.position())) {
      return new ChangePage(List.of(), end, m.position() != ReadChanges.NOW, false);
    }
    List<LoggedChange> changes = new ArrayList<>();
    long next = m.position();
    while (next < end && next - m.position() < ChangeLog.PAGE_BYTES) {
      Entry entry = at(t, next);
      if (entry.row.matches(m)) {
        changes.add(entry.row.change());
      }
      next = entry.next;
    }
    return new ChangePage(changes, next, false, next < end);
  }
}
