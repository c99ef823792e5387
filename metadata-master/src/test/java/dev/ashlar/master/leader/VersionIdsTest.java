package dev.ashlar.master.leader;

import static dev.ashlar.master.leader.BucketFixture.KEY;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import dev.ashlar.master.leader.BucketFixture.Listed;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.BucketSettings.DefaultRetention;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.testing.Seed;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Each version of a key has its own id, whatever mounts and file commands do in the bucket. */
class VersionIdsTest {
  private static final int LEVEL_5 = FeatureLevel.OBJECT_VERSIONS;
  private static final int LEVEL_6 = FeatureLevel.UNIQUE_VERSION_IDS;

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

  @ParameterizedTest
  @ValueSource(ints = {LEVEL_5, LEVEL_6})
  void deletingTheOldNullVersionKeepsTheCurrentFile(int level) throws Exception {
    replaceAboveOldNull(level);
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
  void suspendedVersioningReplacesOnlyTheVersionThatIsListedAsNull() throws Exception {
    replaceAboveOldNull(LEVEL_6);
    b.versioning(false);
    long next = b.put();
    assertEquals(List.of(next, current), inodes());
  }

  @ParameterizedTest
  @ValueSource(ints = {LEVEL_5, LEVEL_6})
  void idsAreUniqueAndDeleteOnlyTheirVersionInRandomHistories(int level) throws Exception {
    Random random = Seed.random();
    for (int history = 0; history < 20; history++) {
      replaceAboveOldNull(level);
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
          if (level == LEVEL_6 && !deleted.latest()) {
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
          b.replaceFile(b.archive(), ".s3-version-" + ObjectVersion.format(id), copied);
        }
      }
      default -> b.put();
    }
  }
}
