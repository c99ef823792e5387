package dev.ashlar.master.state;

import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import org.junit.jupiter.api.Test;

class BreakLeaseTest {
  private final World w = new World(new MemoryStore(), "mirror-2").withGroup();
  private final MasterReply.Opened file = w.create(Attr.ROOT, "f");
  private final long inode = file.attr().inode();

  @Test
  void fencesTheHolderAndAdmitsAnotherWriter() {
    Command command = new Command.BreakLease(inode, "", new byte[0]);
    World old = new World(new MemoryStore(), "mirror-2", FeatureLevel.JOURNAL).withGroup();
    World.refused(ErrorCode.UNSUPPORTED_VERSION, old.ask(command));

    World.done(w.ask(command));
    World.refused(ErrorCode.LEASE_LOST, w.commit(file, 0, false));
    World.opened(w.ask(new Command.AcquireLease(inode)));
  }

  @Test
  void sparesAWriterWhoseAttributeDiffers() {

    World.done(w.ask(new Command.SetXattr(inode, "user.w", new byte[] {1}, false, false)));
    World.refused(
        ErrorCode.CONFLICT, w.ask(new Command.BreakLease(inode, "user.w", new byte[] {2})));
    World.attr(w.commit(file, 0, false));
    World.done(w.ask(new Command.BreakLease(inode, "user.w", new byte[] {1})));
    World.refused(ErrorCode.LEASE_LOST, w.commit(file, 0, false));
  }
}
