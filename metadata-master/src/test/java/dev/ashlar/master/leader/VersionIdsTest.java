package dev.ashlar.master.leader;

import static dev.ashlar.master.leader.BucketFixture.KEY;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.leader.BucketFixture.Listed;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.BucketSettings.DefaultRetention;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.testing.Seed;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Each version of a key has its own id, whatever mounts and file commands do in the bucket. */
class VersionIdsTest {
  private static final int LEVEL_5 = OldLevel.OBJECT_VERSIONS;

  private BucketFixture b;
  private long oldNull;
  private long current;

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

  @Test
  void deletingTheOldNullVersionKeepsTheCurrentFile() throws Exception {
    replaceAboveOldNull(FeatureLevel.PREVIOUS);
    assertEquals(new Listed("null", oldNull, false), b.list().getLast());
    assertNotEquals("null", b.list().getFirst().id());
    b.delete("null");
    assertEquals(List.of(current), inodes());
  }

  @Test
  void lifecycleRuleRemovesTheOldNullVersion() throws Exception {
    replaceAboveOldNull(FeatureLevel.PREVIOUS);
    var listed = new CommitFiles.Condition(oldNull, b.versionOf(oldNull));
    b.submit(
        new ObjectCommand.Delete(b.bucket, KEY, "null", listed, true, false, ClockReading.NONE));
    assertEquals(List.of(current), inodes());
  }

  @Test
  void idOfADeletedVersionIsNotGivenToALaterFile() throws Exception {
    replaceAboveOldNull(FeatureLevel.PREVIOUS);
    String id = b.find("").id();
    b.put();
    b.delete(id);
    long later = b.replaceFile(b.bucket, KEY);
    b.delete(id);
    assertEquals(List.of(later, oldNull), inodes());
  }

  @Test
  void snapshotShowsTheIdOfTheLiveFile() throws Exception {
    replaceAboveOldNull(FeatureLevel.PREVIOUS);
    b.snapshot();
    assertEquals(b.find("").id(), b.find(".snapshots/s/" + KEY, "").id());
  }

  @Test
  void storedIdIsADifferenceFromASnapshotAndKeepsTheAge() throws Exception {
    replaceAboveOldNull(FeatureLevel.PREVIOUS);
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
    b.upgrade(FeatureLevel.PREVIOUS);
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
    replaceAboveOldNull(FeatureLevel.PREVIOUS);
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
    replaceAboveOldNull(FeatureLevel.PREVIOUS);
    String id = b.find("").id();
    b.versioning(false);
    b.delete("");
    assertEquals(current, b.find(id).inode());
  }

  @Test
  void suspendedVersioningReplacesOnlyTheVersionThatIsListedAsNull() throws Exception {
    replaceAboveOldNull(FeatureLevel.PREVIOUS);
    b.versioning(false);
    long next = b.put();
    assertEquals(List.of(next, current), inodes());
  }

  @Test
  void idsAreUniqueAndDeleteOnlyTheirVersionInRandomHistories() throws Exception {
    Random random = Seed.random();
    for (int history = 0; history < 20; history++) {
      replaceAboveOldNull(FeatureLevel.PREVIOUS);
      for (int step = 0; step < 25; step++) {
        change(random);
        List<Listed> versions = b.list();
        assertEquals(
            versions.size(), versions.stream().map(Listed::id).distinct().count(), "" + versions);
        versions.forEach(version -> assertEquals(version.inode(), b.find(version.id()).inode()));
        if (!versions.isEmpty() && random.nextInt(3) == 0) {
          Listed deleted = versions.get(random.nextInt(versions.size()));
          b.delete(deleted.id());
          assertEquals(
              versions.stream().filter(v -> !v.equals(deleted)).map(Listed::inode).toList(),
              inodes());
          if (!deleted.latest()) {
            assertNull(b.find(deleted.id()));
          }
        }
      }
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
          b.replaceFile(b.archive(), ".s3-version-" + ObjectVersion.format(id), copied);
        }
      }
      default -> b.put();
    }
  }
}
