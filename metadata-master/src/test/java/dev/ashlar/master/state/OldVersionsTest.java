package dev.ashlar.master.state;

import static dev.ashlar.master.state.StateFixture.done;
import static dev.ashlar.master.state.StateFixture.refused;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.query.ObjectQueries;
import dev.ashlar.master.state.bucket.KeyPath;
import dev.ashlar.master.state.bucket.VersionChain;
import dev.ashlar.master.state.log.AccessCommand;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.MaxLock;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BucketSettings;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.SecurityReply;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.security.IdentityRole;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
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

  private void hold(long inode) {
    done(w.ask(new ObjectCommand.SetBucketLock(bucket, BucketSettings.DefaultRetention.NONE)));
    done(w.ask(new ObjectCommand.SetLegalHold(inode, true)));
  }

  private static Command set(long inode, String xattr) {
    return new Command.SetXattr(inode, xattr, new byte[1], false, false);
  }

  @Test
  void otherRangeLocksDoNotHideATreeLock() {
    start(FeatureLevel.LATEST);
    long lease = ((PosixReply.Granted) w.ask(new PosixCommand.OpenClientLease())).token();
    for (int owner = 0; owner < 100; owner++) {
      var key = new PosixCommand.LockKey(top, false, owner);
      var range = new PosixCommand.LockRange(0, 1, false);
      w.ask(new PosixCommand.SetLocks(lease, key, 0, List.of(range)));
    }
    ObjectReply.Placed old = move(0);
    w.open(78);
    lockTree(78, top);
    refused(ErrorCode.PERMISSION, w.ask(new Command.Unlink(old.directory(), old.name())));
    done(w.client(78, new Command.Unlink(old.directory(), old.name())));
  }

  @Test
  void lockedNullVersionGetsTheSameNameOnACopy() {
    List<String> names = new ArrayList<>();
    for (int site = 0; site < 2; site++) {
      start(FeatureLevel.LATEST);
      w.nowNs += site * 1_000_000L;
      w.ask(new Command.SetAttr(file, Command.SetAttr.MODIFIED, 0, 0, 0, 0, 1_000));
      hold(file);
      names.add(move(0).name());
    }
    assertEquals(names.getFirst(), names.getLast());
  }

  @Test
  void fileWithoutAnIdGetsTheSameOneOnACopyWithOtherInodes() {
    List<String> ids = new ArrayList<>();
    for (int site = 0; site < 2; site++) {
      start(FeatureLevel.VERSIONED_FILE_COMMANDS - 1);
      w.ask(
          new ObjectCommand.Delete(
              bucket, "k", "", CommitFiles.Condition.ANY, false, false, ClockReading.NONE));
      if (site > 0) {
        w.mkdir(top, "shifts the inodes");
      }
      w.ask(new Command.SetAttr(w.touch(bucket, "k"), Command.SetAttr.MODIFIED, 0, 0, 0, 0, 1_000));
      w.raiseLevel(FeatureLevel.LATEST);
      ids.add(
          w.tables(t -> VersionChain.of(t, KeyPath.of(t, bucket, "k")).current().version().name()));
    }
    assertNotEquals("null", ids.getFirst());
    assertEquals(ids.getFirst(), ids.getLast());
  }

  @Test
  void lockedFolderCanBeStoredAgainButNotRemoved() {
    start(FeatureLevel.LATEST);
    long folder = w.mkdir(bucket, "folder");
    done(w.ask(set(folder, ObjectCommand.DIGEST)));
    hold(folder);
    assertAll(
        () -> done(w.ask(set(folder, ObjectCommand.DIGEST))),
        () ->
            refused(
                ErrorCode.PERMISSION, w.ask(new Command.RemoveXattr(folder, ObjectCommand.DIGEST))),
        () -> refused(ErrorCode.PERMISSION, w.ask(new Command.Rmdir(bucket, "folder"))));
    done(w.ask(new ObjectCommand.SetLegalHold(folder, false)));
    done(w.ask(new Command.Rmdir(bucket, "folder")));
  }

  @Test
  void credentialsForAPartOfABucketCannotMoveFilesOutOfIt() {
    start(FeatureLevel.LATEST);
    long own = w.touch(w.mkdir(bucket, "sub"), "f");
    w.identify(77, new Caller("part", 0, 0, "/buckets/bucket/sub", ""), IdentityRole.CLIENT);
    w.identify(78, new Caller("whole", 0, 0, "/buckets/bucket", ""), IdentityRole.CLIENT);
    w.open(77);
    w.open(78);
    refused(ErrorCode.INVALID, w.client(77, new ObjectCommand.MoveVersion(own, 0)));
    assertInstanceOf(ObjectReply.Placed.class, w.client(78, new ObjectCommand.MoveVersion(own, 0)));
  }

  @Test
  void fileCommandCannotTakeTheNameOfTheOldVersions() {
    start(FeatureLevel.LATEST);
    String name = ObjectVersion.DIRECTORY;
    refused(ErrorCode.PERMISSION, w.ask(new Command.Mkdir(bucket, name, 0755, 0, 0)));
    refused(ErrorCode.PERMISSION, w.ask(new Command.Mknod(bucket, name, 0644, 0, 0, "")));
    refused(ErrorCode.PERMISSION, w.ask(new Command.HardLink(file, bucket, name)));
    w.mkdir(top, name);
  }

  @Test
  void mountCannotChangeTheSettingsOfABucketButAGatewayCan() {
    start(FeatureLevel.LATEST);
    w.open(77);
    w.client(77, new PosixCommand.OpenClientLeaseWithGrace(60));
    w.create(bucket, "upload");
    for (String setting :
        List.of(BucketXattrs.POLICY, BucketXattrs.ACL, BucketXattrs.PUBLIC_ACCESS_BLOCK)) {
      refused(ErrorCode.PERMISSION, w.client(77, set(bucket, setting)));
      done(w.ask(set(bucket, setting)));
      refused(ErrorCode.PERMISSION, w.client(77, new Command.RemoveXattr(bucket, setting)));
    }
    done(w.client(77, set(bucket, "user.other")));
  }

  @Test
  void twinWithAnotherNameIsNotPushedIntoAFullQuota() {
    start(FeatureLevel.LATEST);
    byte[] id = new ObjectVersion(7, false, false, false).toBytes();
    done(w.ask(new Command.SetXattr(file, ObjectVersion.XATTR, id, false, false)));
    hold(file);
    lockTree(StateFixture.CLIENT, top);
    long archive = w.mkdir(w.mkdir(bucket, ObjectVersion.DIRECTORY), "k");
    long twin = w.touch(archive, ObjectVersion.RESERVED + "-" + ObjectVersion.format(7));
    long full = w.mkdir(top, "full");
    w.ask(new Command.HardLink(twin, full, "link"));
    w.touch(full, "other");
    done(w.ask(new TreeCommand.SetQuota(full, 0, 1)));
    refused(ErrorCode.NO_SPACE, w.ask(new ObjectCommand.MoveVersion(file, 0)));
    done(w.ask(new TreeCommand.SetQuota(full, 0, 0)));
    assertTrue(move(0).replacedTwin());
  }

  @Test
  void lookupTellsWhenADirectoryAboveAnObjectWasLastMoved() {
    start(FeatureLevel.VERSIONED_FILE_COMMANDS - 1);
    w.touch(w.mkdir(w.mkdir(bucket, "a"), "b"), "f");
    done(w.ask(new Command.Rename(bucket, "a", bucket, "c", false, false)));
    var find =
        new ObjectRequest.Find("/buckets", "bucket", "c/b/f", List.of(BucketXattrs.MOVED), 0);
    var found = (ObjectReply.Found) w.tables(t -> new ObjectQueries(t).answer(find));
    assertArrayEquals(
        Long.toString(w.log.getLast().timeNs() / 1_000_000).getBytes(US_ASCII),
        found.object().xattr(BucketXattrs.MOVED));
  }

  /** With -Dashlar.record.guards=FILE, this also records a log for {@link #recordedLogReplays}. */
  @Test
  void leaderStoresTheLongestTermAndTheCredentials() throws IOException {
    start(FeatureLevel.LATEST);
    var first = new SecurityReply.SeenCredential("a", "client", "--uid 7", 1, 2, 3);
    var second = new SecurityReply.SeenCredential("b", "admin", "", 4, 5, 6);
    w.apply(new ContentLogCommand.SetMaxLock(new MaxLock(2_000, 1_000)));
    var lock =
        new ObjectCommand.SetBucketLock(
            bucket, new BucketSettings.DefaultRetention(ObjectLock.Mode.COMPLIANCE, 1, 0));
    done(w.ask(new ObjectCommand.SetLimitedBucketLock(lock)));
    w.apply(
        new AccessCommand.RestoreLocks(
            List.of(new ObjectCommand.SetLegalHold(file, true)), ClockReading.NONE));
    for (long directory : List.of(top, bucket)) {
      done(w.ask(new TreeCommand.SetReplicatedQuota(directory, 9, 9)));
    }
    done(w.ask(new TreeCommand.LiftReplicatedQuota(top)));
    w.apply(new AccessCommand.NoteCredentials(List.of(first), List.of()));
    w.apply(new AccessCommand.NoteCredentials(List.of(second), List.of("a")));
    assertEquals(new MaxLock(2_000, 1_000), w.tables(MaxLock::of));
    assertEquals(
        List.of(second),
        w.tables(
            t -> t.rows(SecurityReply.SeenCredential.class, Keys.Table.SEEN_CREDENTIALS.key())));
    String record = System.getProperty("ashlar.record.guards");
    if (record != null) {
      RecordedLog.write(Path.of(record), new MetadataState(), w.log);
    }
  }

  @Test
  void oldVersionChangesNeitherThroughAnEarlierWriterNorThroughAHardLink() {
    start(FeatureLevel.VERSIONED_FILE_COMMANDS - 1);
    long lease = ((MasterReply.Opened) w.ask(new Command.AcquireLease(file))).epoch();
    long outside = w.touch(top, "outside");
    w.ask(new Command.HardLink(outside, bucket, "linked"));
    w.raiseLevel(FeatureLevel.LATEST);

    for (String key : List.of("k", "linked")) {
      w.ask(
          new ObjectCommand.Delete(
              bucket, key, "", CommitFiles.Condition.ANY, false, false, ClockReading.NONE));
      assertNull(w.tables(t -> t.entry(bucket, key)));
    }

    assertAll(
        () ->
            refused(
                ErrorCode.LEASE_LOST,
                w.ask(
                    new CommitFiles(
                        file,
                        lease,
                        0,
                        List.of(),
                        List.of(
                            new CommitFiles.File(
                                new CommitFiles.Leased(file, lease, ExtentCommand.LATEST, false),
                                List.of(),
                                7,
                                0,
                                null)),
                        ExtentCommand.Allocation.NONE))),
        () -> refused(ErrorCode.PERMISSION, w.ask(new Command.AcquireLease(outside))));
    done(w.ask(new Command.Unlink(top, "outside")));
  }

  @Test
  void oldVersionWithManyNamesCannotChange() {
    start(FeatureLevel.VERSIONED_FILE_COMMANDS - 1);
    long outside = w.touch(top, "outside");
    for (int i = 0; i < 100; i++) {
      w.ask(new Command.HardLink(outside, bucket, "link" + i));
    }
    w.raiseLevel(FeatureLevel.LATEST);
    w.ask(new ObjectCommand.Remove(bucket, "link0", CommitFiles.Condition.ANY));
    refused(ErrorCode.PERMISSION, w.ask(new Command.AcquireLease(outside)));
  }

  @Test
  void level5HasNoGuard() {
    start(OldLevel.OBJECT_VERSIONS);
    done(w.ask(new Command.RemoveXattr(bucket, BucketXattrs.VERSIONING)));
  }

  @Test
  void recordedLogReplays() throws Exception {
    for (String log : List.of("6-versions", "6-guards")) {
      try (MemoryStore store = new MemoryStore();
          WriteTxn txn = store.write()) {
        RecordedLog.replay(log, new MetadataState(), txn);
      }
    }
  }
}
