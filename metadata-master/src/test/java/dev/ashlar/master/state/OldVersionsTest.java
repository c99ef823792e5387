package dev.ashlar.master.state;

import static dev.ashlar.master.state.StateFixture.done;
import static dev.ashlar.master.state.StateFixture.refused;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;

import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.BucketXattrs;
import dev.ashlar.protocol.internal.ReceiveMarker;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BucketSettings;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The guard of old versions, and their moves. */
class OldVersionsTest {
  private StateFixture w;
  private long top;
  private long bucket;
  private long file;

  private void start(int level) {
    w = new StateFixture(new MemoryStore(), "rs-2-1", level).withGroup();
    top = w.mkdir(Attr.ROOT, "buckets");
    bucket = w.mkdir(top, "bucket");
    done(w.ask(new ObjectCommand.SetVersioning(bucket, true)));
    file = w.touch(bucket, "k");
  }

  private ObjectReply.Placed move(long directory) {
    return (ObjectReply.Placed) w.ask(new ObjectCommand.MoveVersion(file, directory));
  }

  private void lockTree(long client, long directory) {
    long lease =
        ((PosixReply.Granted) w.client(client, new PosixCommand.OpenClientLease())).token();
    var range = new PosixCommand.LockRange(ReceiveMarker.TREE_LOCK_START, Long.MAX_VALUE, true);
    assertInstanceOf(
        PosixReply.Granted.class,
        w.client(
            client,
            new PosixCommand.SetLocks(
                lease, new PosixCommand.LockKey(directory, false, 1), 0, List.of(range))));
  }

  @Test
  void onlyTheHolderOfATreeLockAroundTheBucketChangesOldVersions() throws IOException {
    start(FeatureLevel.LATEST);
    done(w.ask(new ObjectCommand.SetBucketLock(bucket, BucketSettings.DefaultRetention.NONE)));
    done(w.ask(new ObjectCommand.SetLegalHold(file, true)));
    done(w.ask(new Command.SetXattr(file, BucketXattrs.TAGS, new byte[1], false, false)));
    ObjectReply.Placed old = move(0);
    assertEquals(old, move(0));
    assertEquals(old, move(top), "only its own key");
    assertEquals("k", move(bucket).name());
    assertEquals(old, move(0));
    done(w.ask(new ObjectCommand.SetLegalHold(file, false)));
    w.mkdir(top, "a");
    done(w.ask(new Command.Rename(top, "a", top, "b", false, false)));
    done(w.ask(new Command.SetXattr(top, BucketXattrs.COPY_NOTE, new byte[1], false, false)));

    Command removal = new Command.Unlink(old.directory(), old.name());
    w.open(77);
    w.open(78);
    lockTree(77, w.mkdir(top, "beside"));
    lockTree(78, top);
    refused(ErrorCode.PERMISSION, w.client(77, removal));
    done(w.client(78, removal));
    String record = System.getProperty("ashlar.record");
    if (record != null) {
      RecordedLog.write(Path.of(record), new MetadataState(), w.log);
    }
  }

  @Test
  void level5HasNoGuard() {
    start(FeatureLevel.OBJECT_VERSIONS);
    done(w.ask(new Command.RemoveXattr(bucket, BucketXattrs.VERSIONING)));
  }

  @Test
  void recordedLogReplays() throws Exception {
    assertEquals(
        6,
        FeatureGate.neededLevel(
            new LogCommand.ClientCommand(1, 1, 0, new ObjectCommand.MoveVersion(1, 0), "")));
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write()) {
      RecordedLog.replay("6-versions", new MetadataState(), txn);
    }
  }
}
