package dev.ashlar.master.state;

import static dev.ashlar.master.state.StateFixture.attr;
import static dev.ashlar.master.state.StateFixture.done;
import static dev.ashlar.master.state.StateFixture.opened;
import static dev.ashlar.master.state.StateFixture.refused;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.state.bucket.KeyPath;
import dev.ashlar.master.state.bucket.LifecycleTable;
import dev.ashlar.master.state.bucket.ObjectLocks;
import dev.ashlar.master.state.bucket.VersionChain;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.object.AccessKeyTable;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.internal.names.ClusterDirectories;
import dev.ashlar.protocol.message.AccessKey;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BucketSettings;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.KeyLimits;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.Precondition;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** File commands in buckets with versioning. */
class VersionedFilesTest {
  private StateFixture w;
  private long bucket;
  private long group;

  private void start(int level) {
    w = new StateFixture(new MemoryStore(), "rs-2-1", level).withGroup();
    group = w.group(w.firstDisks());
    bucket = w.mkdir(Attr.ROOT, "bucket");
    done(w.ask(new ObjectCommand.SetVersioning(bucket, true)));
  }

  private void retainByDefault() {
    done(
        w.ask(
            new ObjectCommand.SetBucketLock(
                bucket, new BucketSettings.DefaultRetention(ObjectLock.Mode.COMPLIANCE, 1, 0))));
  }

  private long file(long parent, String name) {
    return w.file(parent, name, 1, group);
  }

  private VersionChain.Entry find(String key, String version) {
    return w.tables(t -> VersionChain.of(t, KeyPath.of(t, bucket, key)).find(version));
  }

  private String idOf(String key) {
    return find(key, "").version().name();
  }

  private boolean isLocked(long inode) {
    return w.tables(t -> ObjectLocks.isLocked(t, inode));
  }

  private Message rename(long parent, String name, long newParent, String newName) {
    return w.ask(new Command.Rename(parent, name, newParent, newName, false, false));
  }

  private static void refusedFor(ErrorReason reason, Message reply) {
    assertEquals(reason, assertInstanceOf(ErrorReply.class, reply).exception().reason());
  }

  /** Stores a sparse file as 'ashlar put' does. */
  private long put(String name) {
    return assertInstanceOf(
            ExtentReply.FilesCommitted.class, commit(CommitFiles.Name.of(bucket, name, true)))
        .attr()
        .inode();
  }

  private Message commit(CommitFiles.Name name) {
    MasterReply.Opened staged =
        opened(w.ask(new Command.Stage(bucket, 0644, 0, 0, "", 0, new long[0])));
    long inode = staged.attr().inode();
    var file =
        new CommitFiles.File(
            new CommitFiles.Leased(inode, staged.epoch(), ExtentCommand.LATEST, true),
            List.of(),
            7,
            5,
            name);
    return w.ask(
        new CommitFiles(
            inode, staged.epoch(), 0, List.of(), List.of(file), ExtentCommand.Allocation.NONE));
  }

  @Test
  void replacedRemovedAndMovedFilesStayAsVersions() throws IOException {
    start(FeatureLevel.LATEST);
    long first = file(bucket, "k");
    String firstId = idOf("k");
    assertNotEquals("null", firstId);
    long second = put("k");
    String secondId = idOf("k");
    long third = file(Attr.ROOT, "outside");
    done(rename(Attr.ROOT, "outside", bucket, "k"));
    String thirdId = idOf("k");
    done(rename(bucket, "k", bucket, "moved"));
    String movedId = idOf("moved");
    done(w.ask(new Command.Unlink(bucket, "moved")));

    assertEquals(first, find("k", firstId).attr().inode());
    assertEquals(second, find("k", secondId).attr().inode());
    assertEquals(third, find("moved", movedId).attr().inode());
    Attr clone = find("k", thirdId).attr();
    assertEquals(5, clone.modifiedNs());
    assertEquals(
        find("moved", movedId).attr().size(),
        (long) w.tables(t -> new ExtentView(t).usage(clone).allocatedBytes()));
    assertTrue(find("k", "").version().deleteMarker());
    assertTrue(find("moved", "").version().deleteMarker());

    long restored = put("restored");
    long hidden = put("d");
    assertInstanceOf(ObjectReply.Placed.class, w.ask(new ObjectCommand.HideVersion(hidden)));
    assertTrue(find("d", "").version().deleteMarker());
    completeUpload();

    retainByDefault();
    done(w.ask(new ObjectCommand.SettleRestored(restored)));
    assertTrue(isLocked(restored));
    assertTrue(isLocked(put("locked")));
    MasterReply.Opened draft = w.create(bucket, "draft");
    attr(w.ask(new Command.Truncate(draft.attr().inode(), draft.epoch(), 9, 0)));
    done(w.ask(new ObjectCommand.SettleRestored(first)));
    var key =
        new ObjectCommand.CreateAccessKey(
            new AccessKey("ID", "name", List.of(), false, 0), "secret");
    done(w.ask(new ObjectCommand.CreateLimitedKey(key, new KeyLimits("", false, 0, "", true))));
    String record = System.getProperty("ashlar.record");
    if (record != null) {
      RecordedLog.write(Path.of(record), new MetadataState(), w.log);
    }
  }

  /** Only the first commit that names an upload succeeds. */
  private void completeUpload() {
    long area = w.mkdir(Attr.ROOT, ClusterDirectories.UPLOADS);
    long upload = w.mkdir(w.mkdir(area, Long.toString(bucket)), "id");
    done(w.ask(new Command.SetXattr(upload, ObjectCommand.DIGEST, new byte[1], false, false)));
    var ends =
        new CommitFiles.Xattr(
            ObjectCommand.COMPLETED_UPLOAD,
            ByteBuffer.allocate(Long.BYTES).putLong(upload).array());
    var name =
        new CommitFiles.Name(
            bucket, List.of(), 0755, true, "uploaded", CommitFiles.Condition.ANY, List.of(ends));
    assertInstanceOf(ExtentReply.FilesCommitted.class, commit(name));
    refused(ErrorCode.NOT_FOUND, commit(name));
  }

  @Test
  void changesThatCannotLeaveAVersionAreRefused() {
    start(FeatureLevel.LATEST);
    long directory = w.mkdir(bucket, "d");
    long file = file(directory, "k");
    refusedFor(ErrorReason.VERSIONED, w.ask(new Command.AcquireLease(file)));
    refusedFor(ErrorReason.VERSIONED, w.ask(new Command.Truncate(file, 0, 0, 0)));
    refusedFor(
        ErrorReason.VERSIONED, w.ask(new Command.Create(directory, "k", 0644, 0, 0, false, "")));
    refusedFor(ErrorReason.NEEDS_COPY, w.ask(new Command.HardLink(file, Attr.ROOT, "link")));
    refusedFor(ErrorReason.NEEDS_COPY, rename(bucket, "d", bucket, "e"));
    refusedFor(ErrorReason.NEEDS_COPY, rename(bucket, "d", Attr.ROOT, "e"));
    w.touch(bucket, "other");
    refusedFor(
        ErrorReason.VERSIONED,
        w.ask(new Command.Rename(directory, "k", bucket, "other", false, true)));
    done(rename(Attr.ROOT, "bucket", Attr.ROOT, "renamed"));
  }

  @Test
  void fileWithManyNamesIsNotWrittenInPlaceIfTheLastIsInABucket() {
    start(FeatureLevel.LATEST);
    long file = file(Attr.ROOT, "outside");
    for (int i = 0; i < 200; i++) {
      attr(w.ask(new Command.HardLink(file, Attr.ROOT, "name" + i)));
    }
    long later = w.mkdir(Attr.ROOT, "later");
    attr(w.ask(new Command.HardLink(file, later, "k")));
    done(w.ask(new ObjectCommand.SetVersioning(later, true)));
    refusedFor(ErrorReason.VERSIONED, w.ask(new Command.Truncate(file, 0, 0, 0)));
  }

  @Test
  void newFileIsLockedOnceAllHaveClosedIt() {
    start(FeatureLevel.LATEST);
    retainByDefault();
    long file = w.touch(bucket, "k");
    assertFalse(isLocked(file), "an empty file can still be filled");
    long lease = ((PosixReply.Granted) w.ask(new PosixCommand.OpenClientLease())).token();
    var open =
        new PosixCommand.HoldFile(
            new PosixCommand.Hold(lease, 1), file, PosixCommand.LeaseWish.IF_FREE, 0, new long[0]);
    long epoch = opened(w.ask(open)).epoch();
    attr(w.ask(new Command.Truncate(file, epoch, 9, 0)));
    done(w.ask(new Command.ReleaseLease(file, epoch)));
    assertNotEquals(0, opened(w.ask(open)).epoch(), "its writer gets the lease again");
    assertFalse(isLocked(file));
    done(w.ask(new PosixCommand.CloseClientLease(lease)));
    assertTrue(isLocked(file));
    refusedFor(ErrorReason.OBJECT_LOCKED, w.ask(new Command.Unlink(bucket, "k")));
    String refusal =
        assertInstanceOf(ErrorReply.class, rename(bucket, "k", bucket, "final"))
            .exception()
            .getMessage();
    assertTrue(refusal.contains("'ashlar sync'"), refusal);
    assertTrue(isLocked(put("k")));
    assertTrue(isLocked(file));
  }

  @Test
  void fileThatIsRemovedWhileOpenIsLockedToo() {
    start(FeatureLevel.LATEST);
    retainByDefault();
    MasterReply.Opened open = w.create(bucket, "k");
    long file = open.attr().inode();
    attr(w.ask(new Command.Truncate(file, open.epoch(), 9, 0)));
    done(w.ask(new Command.Unlink(bucket, "k")));
    assertTrue(isLocked(file));
    refused(ErrorCode.PERMISSION, w.ask(new Command.Truncate(file, open.epoch(), 0, 0)));
  }

  @Test
  void suspendedVersioningReplacesOnlyTheNullVersion() {
    start(FeatureLevel.LATEST);
    long kept = file(bucket, "k");
    done(w.ask(new ObjectCommand.SetVersioning(bucket, false)));
    refusedFor(ErrorReason.VERSIONED, w.ask(new Command.AcquireLease(kept)));
    long replaced = put("k");
    assertEquals("null", idOf("k"));
    attr(w.ask(new Command.Truncate(replaced, 0, 1, 0)));
    put("k");
    assertNull(w.tables(t -> t.inode(replaced)));
    assertTrue(w.exists(kept));
  }

  @Test
  void directoriesInABucketAreNotDelegated() {
    start(FeatureLevel.LATEST);
    long lease = ((PosixReply.Granted) w.ask(new PosixCommand.OpenClientLease())).token();
    var delegate =
        new PosixCommand.Delegate(
            new PosixCommand.Hold(lease, 1), new Command.Mkdir(bucket, "d", 0755, 0, 0));
    assertEquals(0, ((PosixReply.Delegated) w.ask(delegate)).end());
  }

  @Test
  void lifecycleDeletionDependsOnItsRulesAndOnTheTags() {
    start(FeatureLevel.LATEST);
    long file = file(bucket, "k");
    done(w.ask(new ObjectCommand.SetLifecycle(bucket, new byte[1])));
    var rules =
        new Precondition.LifecycleRules(
            bucket, w.tables(t -> LifecycleTable.get(t, bucket).revision()));
    var untouched = new Precondition.Untouched(file, find("k", "").attr().changedNs());
    var delete =
        new ObjectCommand.Delete(
            bucket, "k", idOf("k"), CommitFiles.Condition.ANY, false, false, ClockReading.NONE);
    done(w.ask(new Command.SetXattr(file, BucketXattrs.TAGS, new byte[1], false, false)));
    refusedFor(
        ErrorReason.TARGET_CHANGED, w.ask(new Command.Guarded(List.of(rules, untouched), delete)));
    done(w.ask(new ObjectCommand.SetLifecycle(bucket, new byte[0])));
    refusedFor(ErrorReason.TARGET_CHANGED, w.ask(new Command.Guarded(List.of(rules), delete)));
    assertTrue(w.exists(file));
  }

  @Test
  void recordedLogReplays() throws Exception {
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write()) {
      RecordedLog.replay("8-versioned-files", new MetadataState(), txn);
    }
  }

  @Test
  void level7KeepsNoVersionsAndNoGovernanceLimit() {
    start(FeatureLevel.VERSIONED_FILE_COMMANDS - 1);
    long file = file(bucket, "k");
    done(w.ask(new Command.Unlink(bucket, "k")));
    assertNull(w.tables(t -> t.inode(file)));
    var key =
        new ObjectCommand.CreateAccessKey(
            new AccessKey("ID", "name", List.of(), false, 0), "secret");
    done(w.ask(new ObjectCommand.CreateLimitedKey(key, new KeyLimits("", false, 0, "", true))));
    assertEquals(List.of(KeyLimits.NONE), w.tables(AccessKeyTable::limits).limits());
  }

  /** The directory of the first file still has a valid key, and that of the second has none. */
  @ParameterizedTest
  @ValueSource(ints = {511, 600})
  void fileThatWasTooDeepBeforeVersioningIsNeverDestroyed(int depth) {
    start(FeatureLevel.LATEST);
    bucket = w.mkdir(Attr.ROOT, "later");
    long deep = bucket;
    for (int level = 0; level < depth; level++) {
      deep = w.mkdir(deep, "d");
    }
    long file = file(deep, "old");
    file(deep, "before");
    w.ask(new Command.Symlink(Attr.ROOT, "link", "target", 0, 0));
    file(Attr.ROOT, "other");
    done(w.ask(new Command.Unlink(deep, "before")));
    done(w.ask(new ObjectCommand.SetVersioning(bucket, true)));
    retainByDefault();

    for (Message reply :
        List.of(
            w.ask(new Command.Unlink(deep, "old")),
            w.ask(new Command.AcquireLease(file)),
            commit(CommitFiles.Name.of(deep, "old", true)),
            rename(Attr.ROOT, "other", deep, "old"),
            rename(Attr.ROOT, "link", deep, "old"),
            w.ask(new ObjectCommand.Remove(deep, "old", CommitFiles.Condition.ANY)))) {
      refusedFor(ErrorReason.VERSIONED, reply);
    }
    assertTrue(w.exists(file));

    done(rename(deep, "old", bucket, "short"));
    assertTrue(isLocked(file));
  }

  @Test
  void directoryWithoutValidKeysCanLeaveItsBucket() {
    start(FeatureLevel.LATEST);
    bucket = w.mkdir(Attr.ROOT, "later");
    long deep = bucket;
    for (int level = 0; level < 4; level++) {
      deep = w.mkdir(deep, "d".repeat(255));
    }
    long directory = w.mkdir(deep, "sub");
    long file = file(directory, "old");
    long reserved = w.mkdir(bucket, "plain");
    file(reserved, ObjectVersion.RESERVED + "ed");
    done(w.ask(new ObjectCommand.SetVersioning(bucket, true)));

    refusedFor(
        ErrorReason.VERSIONED, w.ask(new Command.Unlink(reserved, ObjectVersion.RESERVED + "ed")));
    done(rename(deep, "sub", Attr.ROOT, "sub"));
    done(w.ask(new Command.Unlink(directory, "old")));
    assertFalse(w.exists(file));
  }

  @Test
  void noFileGetsTooDeepForVersions() {
    start(FeatureLevel.LATEST);
    long deep = bucket;
    for (int level = 0; level < 511; level++) {
      deep = w.mkdir(deep, "d");
    }
    long file = file(deep, "k");
    InodeRow top = w.tables(t -> Inodes.existing(t, bucket));
    done(rename(top.parent(), top.name(), top.parent(), "x")); // no name that S3 allows
    done(w.ask(new Command.Unlink(deep, "k")));
    assertTrue(w.exists(file));
    long deepest = w.mkdir(deep, "d");
    refusedFor(
        ErrorReason.VERSIONED, w.ask(new Command.Create(deepest, "k", 0644, 0, 0, false, "")));
    refusedFor(ErrorReason.VERSIONED, w.ask(new Command.Mkdir(deepest, "d", 0755, 0, 0)));
    long outside = w.mkdir(Attr.ROOT, "outside");
    refusedFor(ErrorReason.VERSIONED, rename(Attr.ROOT, "outside", deepest, "d"));
    w.mkdir(outside, "d");
    refusedFor(ErrorReason.NEEDS_COPY, rename(Attr.ROOT, "outside", deep, "e"));
  }
}
