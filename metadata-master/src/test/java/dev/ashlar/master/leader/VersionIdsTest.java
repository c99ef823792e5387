package dev.ashlar.master.leader;

import static dev.ashlar.master.leader.BucketFixture.KEY;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.leader.BucketFixture.Listed;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.BucketSettings.DefaultRetention;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.testing.Seed;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Each version of a key has its own id, whatever mounts and file commands do in the bucket. */
class VersionIdsTest {
  private static final int LEVEL_5 = FeatureLevel.OBJECT_VERSIONS;
  private static final int LEVEL_6 = FeatureLevel.UNIQUE_VERSION_IDS;

  private BucketFixture b;
  private long oldNull;
  private long current;

  /** The inodes that a mount has put among the old versions. */
  private final Set<Long> forged = new HashSet<>();

  /** The key has an old null version, and a file command has replaced the current one. */
  private void replaceAboveOldNull(int level) throws AshlarException {
    b = new BucketFixture(level);
    oldNull = b.put();
    b.versioning(true);
    b.put();
    current = b.replaceFile(b.bucket, KEY);
  }

  private List<Long> inodes() {
    return b.list().stream().map(Listed::inode).toList();
  }

  private void assertNeedsUpgrade(Executable request) {
    List<Listed> before = b.list();
    assertEquals(
        ErrorCode.UNSUPPORTED_VERSION, assertThrows(Refusal.class, request).reply().code());
    assertEquals(before, b.list());
  }

  @Test
  void deletingTheOldNullVersionKeepsTheCurrentFile() throws Exception {
    replaceAboveOldNull(LEVEL_6);
    assertEquals(new Listed("null", oldNull, false), b.list().getLast());
    assertNotEquals("null", b.list().getFirst().id());
    b.delete("null");
    assertEquals(List.of(current), inodes());
  }

  @ParameterizedTest
  @ValueSource(ints = {LEVEL_5, LEVEL_6})
  void lifecycleRuleRemovesTheOldNullVersion(int level) throws Exception {
    replaceAboveOldNull(level);
    var listed = new CommitFiles.Condition(oldNull, b.versionOf(oldNull));
    b.submit(
        new ObjectCommand.Delete(b.bucket, KEY, "null", listed, true, false, ClockReading.NONE));
    assertEquals(List.of(current), inodes());
  }

  @Test
  void level5RefusesADeletionWhoseRetryWouldHitTheCurrentFile() throws Exception {
    replaceAboveOldNull(LEVEL_5);
    assertNeedsUpgrade(() -> b.delete("null"));
    b.delete(b.find("").id());
    assertEquals(List.of(oldNull), inodes());
  }

  @Test
  void level5RefusesToDeleteAVersionWhoseCopyIsCurrent() throws Exception {
    replaceAboveOldNull(LEVEL_5);
    b.put();
    String id = b.find("").id();
    b.put();
    byte[] copied = new ObjectVersion(ObjectVersion.parseId(id), false, false, false).toBytes();
    b.replaceFile(b.bucket, KEY, new CommitFiles.Xattr(ObjectVersion.XATTR, copied));
    assertNeedsUpgrade(() -> b.delete(id));
  }

  @Test
  void level5DeletionKeepsAReplacementThatIsAheadInTheLog() throws Exception {
    replaceAboveOldNull(LEVEL_5);
    b.delete(b.find("").id());
    b.put();
    ObjectCommand prepared = b.prepare(b.deletion("null", false));
    long replacement = b.replaceFile(b.bucket, KEY);
    b.apply(prepared);
    assertEquals(List.of(replacement), inodes());
  }

  @Test
  void level5RefusesToSupersedeAFileWithItsOwnIdWhileVersioningIsSuspended() throws Exception {
    replaceAboveOldNull(LEVEL_5);
    b.versioning(false);
    assertNeedsUpgrade(b::put);
    assertNeedsUpgrade(() -> b.delete(""));
    assertNeedsUpgrade(
        () -> b.submit(new ObjectCommand.Remove(b.bucket, KEY, CommitFiles.Condition.ANY)));
    b.delete(b.find("").id());
    long next = b.put();
    assertEquals(List.of(next), inodes());
  }

  @Test
  void idOfADeletedVersionIsNotGivenToALaterFile() throws Exception {
    replaceAboveOldNull(LEVEL_6);
    String id = b.find("").id();
    b.put();
    b.delete(id);
    long later = b.replaceFile(b.bucket, KEY);
    b.delete(id);
    assertEquals(List.of(later, oldNull), inodes());
  }

  @Test
  void snapshotShowsTheIdOfTheLiveFile() throws Exception {
    replaceAboveOldNull(LEVEL_6);
    b.snapshot();
    assertEquals(b.find("").id(), b.find(".snapshots/s/" + KEY, "").id());
  }

  @Test
  void storedIdIsADifferenceFromASnapshotAndKeepsTheAge() throws Exception {
    replaceAboveOldNull(LEVEL_6);
    long snapshot = b.snapshot();
    b.pass(BucketFixture.DAY);
    b.delete("null");
    List<TreeReply.Difference> changes =
        b.changesSince(snapshot).stream().filter(d -> d.after().inode() == current).toList();
    assertEquals(1, changes.size());
    TreeReply.Difference change = changes.getFirst();
    assertTrue(change.xattrs());
    assertEquals(change.before().changedNs() / 1_000_000, change.after().changedNs() / 1_000_000);
  }

  @Test
  void repeatedDeletionKeepsTheFileThatLevel5Stored() throws Exception {
    replaceAboveOldNull(LEVEL_5);
    Listed before = b.find("");
    b.upgrade(LEVEL_6);
    b.delete("null");
    b.delete("null");
    assertEquals(List.of(before), b.list());
  }

  @Test
  void deletionInALevel5LogReplaysAsItWasApplied() throws Exception {
    replaceAboveOldNull(LEVEL_5);
    b.apply(b.deletion("null", false));
    assertEquals(List.of(oldNull), inodes());
  }

  @Test
  void currentFileKeepsItsIdWhenItIsLockedAndReplaced() throws Exception {
    replaceAboveOldNull(LEVEL_6);
    String id = b.find("").id();
    b.submit(new ObjectCommand.SetBucketLock(b.bucket, DefaultRetention.NONE));
    b.submit(new ObjectCommand.SetLegalHold(current, true));
    assertEquals(id, b.find("").id());
    b.put();
    assertEquals(current, b.find(id).inode());
    assertEquals(oldNull, b.find("null").inode());
  }

  @Test
  void deleteMarkerUnderSuspendedVersioningKeepsAFileWithItsOwnId() throws Exception {
    replaceAboveOldNull(LEVEL_6);
    String id = b.find("").id();
    b.versioning(false);
    b.delete("");
    assertEquals(current, b.find(id).inode());
  }

  @Test
  void suspendedVersioningReplacesOnlyTheVersionThatIsListedAsNull() throws Exception {
    replaceAboveOldNull(LEVEL_6);
    b.versioning(false);
    long next = b.put();
    assertEquals(List.of(next, current), inodes());
  }

  @ParameterizedTest
  @ValueSource(ints = {LEVEL_5, LEVEL_6})
  void idsAreUniqueAndDeleteOnlyTheirVersionInRandomHistories(int level) throws Throwable {
    Random random = Seed.random();
    for (int history = 0; history < 20; history++) {
      replaceAboveOldNull(level);
      forged.clear();
      for (int step = 0; step < 25; step++) {
        var _ = isAccepted(level, () -> change(random));
        List<Listed> versions = b.list();
        assertEquals(
            versions.size(), versions.stream().map(Listed::id).distinct().count(), "" + versions);
        versions.forEach(version -> assertEquals(version.inode(), b.find(version.id()).inode()));
        if (!versions.isEmpty() && random.nextInt(3) == 0) {
          Listed deleted = versions.get(random.nextInt(versions.size()));
          if (!isAccepted(level, () -> b.delete(deleted.id()))) {
            continue;
          }
          assertEquals(
              versions.stream().filter(v -> !v.equals(deleted)).map(Listed::inode).toList(),
              inodes());
          // Level 5 cannot store the current file's id, which it gets back from a forged version.
          if (!deleted.latest() && (level == LEVEL_6 || !forged.contains(deleted.inode()))) {
            assertNull(b.find(deleted.id()));
          }
        }
      }
    }
  }

  private static boolean isAccepted(int level, Executable request) throws Throwable {
    try {
      request.execute();
      return true;
    } catch (Refusal refusal) {
      assertEquals(LEVEL_5, level);
      assertEquals(ErrorCode.UNSUPPORTED_VERSION, refusal.reply().code());
      return false;
    }
  }

  /** Changes the key through S3, or as a mount that copies files with their attributes. */
  private void change(Random random) throws AshlarException {
    List<Listed> versions = b.list();
    long listedId =
        versions.isEmpty()
            ? -1
            : ObjectVersion.parseId(versions.get(random.nextInt(versions.size())).id());
    long id = listedId > 0 && random.nextBoolean() ? listedId : Long.MAX_VALUE - random.nextInt(9);
    var copied =
        new CommitFiles.Xattr(
            ObjectVersion.XATTR,
            new ObjectVersion(id, random.nextBoolean(), false, false).toBytes());
    switch (random.nextInt(7)) {
      case 0 -> b.versioning(random.nextBoolean());
      case 1 -> b.delete("");
      case 2 -> b.replaceFile(b.bucket, KEY);
      case 3 -> b.replaceFile(b.bucket, KEY, copied);
      case 4 -> {
        if (b.archive() != 0) {
          b.lockTree();
          forged.add(b.replaceFile(b.archive(), ".s3-version-" + ObjectVersion.format(id), copied));
        }
      }
      default -> b.put();
    }
  }
}
