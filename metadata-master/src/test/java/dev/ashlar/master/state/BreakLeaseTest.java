package dev.ashlar.master.state;

import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import org.junit.jupiter.api.Test;

class BreakLeaseTest {
  private final StateFixture w = new StateFixture(new MemoryStore(), "mirror-2").withGroup();
  private final MasterReply.Opened file = w.create(Attr.ROOT, "f");
  private final long inode = file.attr().inode();

  @Test
  void fencesTheHolderAndAdmitsAnotherWriter() {
    Command command = new Command.BreakLease(inode, "", new byte[0]);

    StateFixture.done(w.ask(command));
    StateFixture.refused(ErrorCode.LEASE_LOST, w.commit(file, 0, false));
    StateFixture.opened(w.ask(new Command.AcquireLease(inode)));
  }

  @Test
  void sparesAWriterWithADifferentAttribute() {

    StateFixture.done(w.ask(new Command.SetXattr(inode, "user.w", new byte[] {1}, false, false)));
    StateFixture.refused(
        ErrorCode.CONFLICT, w.ask(new Command.BreakLease(inode, "user.w", new byte[] {2})));
    StateFixture.attr(w.commit(file, 0, false));
    StateFixture.done(w.ask(new Command.BreakLease(inode, "user.w", new byte[] {1})));
    StateFixture.refused(ErrorCode.LEASE_LOST, w.commit(file, 0, false));
  }
}
