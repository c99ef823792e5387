package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.query.PosixQueries;
import dev.ashlar.master.state.lease.ChangeReader;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommitFiles.Condition;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.PosixRequest;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Object commands while a client lease keeps the change log on. */
class ObjectCommandsTest {
  private StateFixture w;
  private long bucket;
  private long position;

  private void start(int level) {
    w = new StateFixture(new MemoryStore(), "rs-2-1", level).withGroup();
    bucket = w.mkdir(Attr.ROOT, "bucket");
    w.ask(new PosixCommand.OpenClientLease());
    position = PosixRequest.ReadChanges.NOW;
    events();
  }

  private long putDirectory(String... path) {
    CommitFiles.Name name =
        new CommitFiles.Name(
            bucket,
            List.of(path).subList(0, path.length - 1),
            0755,
            true,
            path[path.length - 1],
            Condition.ANY,
            List.of(new CommitFiles.Xattr(ObjectCommand.DIGEST, new byte[1])));
    return StateFixture.attr(w.ask(new ObjectCommand.PutDirectory(name, 0, 0))).inode();
  }

  private Message remove(String key) {
    return w.ask(new ObjectCommand.Remove(bucket, key, Condition.ANY));
  }

  private List<String> events() {
    var request = new PosixRequest.ReadChanges(position, Attr.ROOT, true, 0, 0, null, false, false);
    PosixReply.ChangePage page =
        w.tables(t ->
            (PosixReply.ChangePage) PosixQueries.evaluate(t, new ChangeReader(), request).reply());
    position = page.next();
    return page.changes().stream().map(c -> c.entry().kind() + " " + c.path()).toList();
  }

  @Test
  void removalLogsTheObjectAndThePrunedDirectories() {
    start(FeatureLevel.LATEST);
    long object = putDirectory("a", "b", "k");
    events();
    StateFixture.done(remove("a/b/k/"));
    assertFalse(w.exists(object));
    assertEquals(
        List.of("DELETED /bucket/a/b/k", "DELETED /bucket/a/b", "DELETED /bucket/a"), events());
  }

  @Test
  void directoryThatBecomesOrStopsBeingAnObjectIsLogged() {
    start(FeatureLevel.LATEST);
    putDirectory("a", "k");
    events();
    putDirectory("a");
    assertEquals(List.of("ATTRIBUTES /bucket/a"), events());
    StateFixture.done(remove("a/"));
    assertEquals(List.of("ATTRIBUTES /bucket/a"), events());
  }

  @Test
  void level4RefusalReplaysAndIsNotTakenForAMissingObject() {
    start(4);
    long object = putDirectory("a", "k");
    assertFalse(((ErrorReply) remove("a/k/")).exception().isMissing(bucket));
    assertTrue(w.exists(object));
    assertTrue(((ErrorReply) remove("a/other")).exception().isMissing(bucket));
  }
}
