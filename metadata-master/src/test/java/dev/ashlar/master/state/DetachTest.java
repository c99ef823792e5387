package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.MasterReply;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class DetachTest {
  private static final String WRITER = "system.volume.writer";

  private final StateFixture w = new StateFixture(new MemoryStore(), "mirror-2").withGroup();
  private final long log = w.create(Attr.ROOT, "log").attr().inode();

  private long attach(String node) {
    return StateFixture.attr(w.ask(new Command.Symlink(Attr.ROOT, "link", node, 0, 0))).inode();
  }

  private Command detach(long link, String... xattrs) {
    return new Command.Detach(
        new Command.Unlink(Attr.ROOT, "link"),
        link,
        log,
        Stream.of(xattrs).map(name -> new CommitFiles.Xattr(name, new byte[] {1})).toList());
  }

  private boolean removeFence() {
    return w.ask(new Command.RemoveXattr(log, WRITER)) instanceof MasterReply.Done;
  }

  @Test
  void lateRepetitionSparesTheNextAttachmentEvenOfTheSameNode() {
    long first = attach("a");
    StateFixture.done(w.ask(detach(first, WRITER)));
    assertTrue(removeFence());
    StateFixture.refused(ErrorCode.CONFLICT, w.ask(detach(first, WRITER)));

    long second = attach("a");
    StateFixture.refused(ErrorCode.CONFLICT, w.ask(detach(first, WRITER)));
    assertFalse(removeFence());
    StateFixture.done(w.ask(detach(second, WRITER)));
  }

  @Test
  void refusedDetachChangesNothing() {
    long link = attach("a");
    for (String other : List.of("ashlar.policy", WRITER + "x".repeat(300))) {
      assertFalse(w.ask(detach(link, WRITER, other)) instanceof MasterReply.Done);
      assertFalse(removeFence());
    }
    StateFixture.done(w.ask(detach(link, WRITER)));
  }
}
