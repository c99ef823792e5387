package dev.ashlar.master.state.migration;

import dev.ashlar.master.state.content.Cloning;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.CloneRange;
import dev.ashlar.protocol.message.MasterReply;

/** Replays the clones of levels 2 and 3, which had no budget and never took several entries. */
public final class OldClones {
  /** The extents in one step of a clone that need not be atomic. */
  private static final int STEP = 2_048;

  private OldClones() {}

  public static boolean applies(Changes c) {
    return !c.has(OldLevel.ENTRY_BUDGET);
  }

  public static MasterReply apply(Changes c, long client, CloneRange m) {
    Cloning cloning = new Cloning(c, m);
    long version = cloning.check(client);
    long source = SnapshotIds.inode(m.source());
    long end = m.sourceOffset() + m.length();
    int limit = m.atomic() ? ExtentCommand.MAX_ATOMIC_EDITS : STEP;
    ExtentView.Page page = new ExtentView(c).page(source, version, m.sourceOffset(), end, limit);
    if (m.atomic() && page.end() < end) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          Inodes.path(c, source)
              + ": the range has more than "
              + ExtentCommand.MAX_ATOMIC_EDITS
              + " extents: clone it in smaller ranges");
    }
    return cloning.copy(Inodes.file(c, m.inode()), page);
  }
}
