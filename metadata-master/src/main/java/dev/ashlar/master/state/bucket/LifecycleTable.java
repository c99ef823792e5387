package dev.ashlar.master.state.bucket;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectReply;

/**
 * The lifecycle rules of buckets. The maintenance job deletes with the rights of a master, so the
 * rules are not stored in an extended attribute, which users could set or copy.
 */
public final class LifecycleTable {
  private static final int PAGE = 32;

  /**
   * @param root the path of the bucket's parent when it got the rules
   */
  public record LifecycleRow(String root, long revision, byte[] rules) {}

  private LifecycleTable() {}

  public static void set(Changes c, ObjectCommand.SetLifecycle m) {
    InodeRow bucket = Inodes.directory(c, m.bucket());
    byte[] key = Table.LIFECYCLES.key(m.bucket());
    LifecycleRow old = c.get(LifecycleRow.class, key);
    if (m.rules().length > ObjectCommand.SetLifecycle.MAX_BYTES) {
      throw new Refusal(ErrorCode.TOO_LARGE, "The lifecycle rules are too long: use fewer");
    }
    if (m.rules().length == 0) {
      c.delete(key);
    } else {
      long revision = Math.max(c.nowNs(), old == null ? 0 : old.revision + 1);
      c.put(key, new LifecycleRow(Inodes.path(c, bucket.parent()), revision, m.rules()));
    }
  }

  public static ObjectReply.Lifecycle get(Tables t, long bucket) {
    LifecycleRow row = t.get(LifecycleRow.class, Table.LIFECYCLES.key(bucket));
    return row == null || !row.root.equals(Inodes.path(t, Inodes.existing(t, bucket).parent()))
        ? new ObjectReply.Lifecycle(bucket, "", 0, new byte[0])
        : new ObjectReply.Lifecycle(bucket, Inodes.path(t, bucket), row.revision, row.rules);
  }

  public static ObjectReply.Lifecycles list(Tables t, long after) {
    byte[] from = Keys.next(Table.LIFECYCLES.key(after));
    return new ObjectReply.Lifecycles(
        t.keysFrom(Table.LIFECYCLES.key(), from, PAGE).stream()
            .map(key -> get(t, Keys.number(key, 0)))
            .map(full ->
                new ObjectReply.Lifecycle(full.bucket(), full.path(), full.revision(), new byte[0]))
            .toList());
  }
}
