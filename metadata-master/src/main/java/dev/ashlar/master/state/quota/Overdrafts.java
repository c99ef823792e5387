package dev.ashlar.master.state.quota;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeCommand;
import org.jspecify.annotations.Nullable;

/** Lets a session exceed quotas while it restores or receives a tree, by a stated amount. */
public final class Overdrafts {
  private static final int MAX_PER_SESSION = 256;

  /** The value of OVERDRAFTS. */
  record Row(long bytes, long files) {}

  private Overdrafts() {}

  public static MasterReply set(Changes c, TreeCommand.Overdraw m) {
    long client = c.owner().client();
    c.delete(Table.OVERDRAFTS.key(client, m.directory()));
    if (m.bytes() != 0 || m.files() != 0) {
      Inodes.directory(c, m.directory());
      if (c.keys(Table.OVERDRAFTS.key(client), MAX_PER_SESSION).size() == MAX_PER_SESSION) {
        throw new Refusal(
            ErrorCode.TOO_LARGE,
            "One client can restore or receive " + MAX_PER_SESSION + " trees at a time at most");
      }
      c.put(
          Table.OVERDRAFTS.key(client, m.directory()),
          new Row(
              Math.clamp(m.bytes(), 0, Limit.MAX_AMOUNT),
              Math.clamp(m.files(), 0, Limit.MAX_AMOUNT)));
    }
    return new MasterReply.Done();
  }

  /** The overdraft of the command's sender that covers a directory. */
  static @Nullable Row covering(Changes c, long directory) {
    long client = c.owner().client();
    if (c.keys(Table.OVERDRAFTS.key(client), 1).isEmpty()) {
      return null;
    }
    Row row = null;
    for (long at = directory; at != 0 && row == null; at = UsageLedger.parent(c, at)) {
      c.reads().count(2);
      row = c.get(Row.class, Table.OVERDRAFTS.key(client, at));
    }
    return row;
  }
}
