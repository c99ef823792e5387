package dev.ashlar.master.state.cluster;

import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.DigestRow;
import dev.ashlar.master.state.table.DigestRow.Sums;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.QueryLimits;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupCounts;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest.GroupDigest;
import dev.ashlar.protocol.message.Message;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Reads and recomputes a group's {@link DigestRow}, the checksums of its block lists. */
public final class GroupDigests {
  private GroupDigests() {}

  /** The digest that a disk should report, or null if the group has no stored digests yet. */
  public static @Nullable GroupDigest stored(Tables t, long disk, long groupId) {
    GroupRow group = t.group(groupId);
    GroupCounts counts = t.counts(groupId);
    DigestRow row = DigestRow.read(t, groupId);
    Sums sums = row == null ? null : row.complete();
    if (group == null || counts == null || sums == null) {
      return null;
    }
    int i = group.slotOf(disk);
    if (i < 0) {
      return new GroupDigest(groupId, 0, 0);
    }
    return group.members()[i] == disk
        ? new GroupDigest(
            groupId, counts.stored()[i] - counts.missing()[i], sums.stored()[i] - sums.missing()[i])
        : new GroupDigest(groupId, counts.replaced()[i], sums.replaced()[i]);
  }

  public static Message compute(Changes c, LogCommand.ComputeDigests m) {
    QueryLimits.require(m.rows(), QueryLimits.MAX_ENTRIES);
    GroupRow group = c.group(m.group());
    if (group == null) {
      throw new Refusal(ErrorCode.NOT_FOUND, "There is no placement group " + m.group());
    }
    Policy policy = Policies.of(group.policy());
    DigestRow old =
        Objects.requireNonNullElse(DigestRow.read(c, m.group()), new DigestRow(null, 0, null, 0));
    Sums sums = Objects.requireNonNullElse(old.partial(), Sums.none(policy.width()));
    List<ChunkRow> page = c.chunksOfGroup(m.group(), old.cursor(), m.rows());
    page.forEach(row -> sums.count(row, policy, 1));

    byte[] key = Table.GROUP_DIGESTS.key(m.group());
    Sums before = old.complete();
    if (page.size() == m.rows()) {
      c.put(key, new DigestRow(before, old.computedNs(), sums, page.getLast().chunk() + 1));
      return new MasterReply.Done();
    }
    c.put(key, DigestRow.computed(sums, c.nowNs()));
    return before == null || before.matches(sums)
        ? new MasterReply.Done()
        : new ErrorReply(
            ErrorCode.CORRUPT,
            "the stored digests did not match the chunk rows and were corrected");
  }
}
