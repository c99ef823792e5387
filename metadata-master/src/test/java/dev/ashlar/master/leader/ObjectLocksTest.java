package dev.ashlar.master.leader;

import static dev.ashlar.master.leader.BucketFixture.DAY;
import static dev.ashlar.master.leader.BucketFixture.HOUR;
import static dev.ashlar.master.leader.BucketFixture.KEY;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.master.config.Timing;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BucketSettings.DefaultRetention;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectLock.Mode;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.ValueSource;

/** When the locks of objects end, in steps of an hour. */
@ParameterizedClass
@ValueSource(ints = {FeatureLevel.PREVIOUS, FeatureLevel.LATEST})
class ObjectLocksTest {
  private static final long YEAR = 365 * DAY;

  private BucketFixture b;

  ObjectLocksTest(int level) throws AshlarException {
    startAt(level);
  }

  private void startAt(int level) throws AshlarException {
    b = new BucketFixture(level);
    b.versioning(true);
  }

  private void defaultRetention(Mode mode, int days) throws AshlarException {
    b.submit(new ObjectCommand.SetBucketLock(b.bucket, new DefaultRetention(mode, days, 0)));
  }

  private long putLocked(Mode mode, long termMs) throws AshlarException {
    return b.put(
        new CommitFiles.Xattr(
            ObjectLock.XATTR, new ObjectLock(mode, b.nowMs + termMs, false).toBytes()));
  }

  private void retain(long inode, Mode mode, long termMs, boolean bypass) throws AshlarException {
    b.submit(
        new ObjectCommand.SetRetention(inode, mode, b.nowMs + termMs, bypass, ClockReading.NONE));
  }

  private static void assertLocked(Executable change) {
    assertEquals(ErrorReason.OBJECT_LOCKED, assertThrows(AshlarException.class, change).reason());
  }

  /** Asserts that the oldest version can be deleted after this time, and not an hour earlier. */
  private void assertLockEndsAfter(long ms) throws AshlarException {
    String id = b.list().getLast().id();
    b.pass(ms - HOUR);
    assertLocked(() -> b.delete(id));
    b.pass(HOUR);
    b.delete(id);
    assertEquals(null, b.find(id));
  }

  private void restartWith(int maxDays, int maxLimitedDays) {
    Timing t = Timing.DEFAULT;
    b.timing =
        new Timing(
            t.suspectAfter(),
            t.downAfter(),
            t.leaseTimeout(),
            t.sessionTimeout(),
            t.reportPeriod(),
            t.tokenLife(),
            t.keyAge(),
            0,
            Duration.ofDays(maxDays),
            Duration.ofDays(maxLimitedDays),
            0);
    b.failOver();
  }

  @Test
  void loweredLimitedMaximumBindsOnlyTheDefaultRetentionOfALimitedKey() throws AshlarException {
    startAt(FeatureLevel.PREVIOUS);
    var lock =
        new ObjectCommand.SetBucketLock(b.bucket, new DefaultRetention(Mode.COMPLIANCE, 4, 0));
    b.submit(new ObjectCommand.SetLimitedBucketLock(lock));
    restartWith(366, 2);
    b.put();
    assertLockEndsAfter(2 * DAY);

    b.submit(lock);
    b.put();
    assertLockEndsAfter(4 * DAY);
  }

  @Test
  void loweredMaximumBindsAFolderWhichThenExpiresAsAnOldVersion() throws AshlarException {
    startAt(FeatureLevel.PREVIOUS);
    defaultRetention(Mode.COMPLIANCE, 10);
    restartWith(2, 31);
    var digest = new CommitFiles.Xattr(ObjectCommand.DIGEST, new byte[1]);
    var any = CommitFiles.Condition.ANY;
    b.submit(
        new ObjectCommand.PutDirectory(
            new CommitFiles.Name(b.bucket, List.of(), 0755, "d", any, List.of(digest)), 0, 0));
    b.submit(new ObjectCommand.Remove(b.bucket, "d/", any));
    var expiry =
        new ObjectCommand.Delete(b.bucket, "d/", "null", any, true, false, ClockReading.NONE);
    b.pass(2 * DAY - HOUR);
    assertLocked(() -> b.submit(expiry));
    b.pass(2 * HOUR);
    b.submit(expiry);
    assertEquals(List.of(), b.list());
  }

  @Test
  void loweredMaximumBindsTheDefaultRetention() throws AshlarException {
    defaultRetention(Mode.COMPLIANCE, 10);
    b.put();
    restartWith(2, 31);
    b.put();
    b.pass(2 * DAY - HOUR);
    String id = b.list().getFirst().id();
    assertLocked(() -> b.delete(id));
    b.pass(2 * HOUR);
    assertLocked(() -> b.delete(b.list().getLast().id()));
    b.delete(id);
  }

  /** Starts the lock clock, and then leaves it without a reason to run. */
  private void stopLockClockFor(long ms) throws AshlarException {
    long other = b.mkdir("other");
    b.submit(new ObjectCommand.SetVersioning(other, true));
    b.submit(new ObjectCommand.SetBucketLock(other, DefaultRetention.NONE));
    b.pass(HOUR);
    b.submit(new Command.Rmdir(Attr.ROOT, "other"));
    b.pass(ms);
  }

  @Test
  void defaultRetentionLastsItsTermAfterTheLockClockStoodStill() throws Exception {
    stopLockClockFor(2 * DAY);
    defaultRetention(Mode.COMPLIANCE, 1);
    b.put();
    assertLockEndsAfter(DAY);
  }

  @Test
  void defaultRetentionLastsItsTermAfterThePauseOfALeader() throws Exception {
    defaultRetention(Mode.COMPLIANCE, 1);
    b.pass(HOUR);
    b.nowMs += 2 * DAY;
    b.put();
    assertLockEndsAfter(DAY);
  }

  @Test
  void defaultRetentionLastsItsTermUnderANewLeaderWhoseClockIsBehind() throws Exception {
    defaultRetention(Mode.COMPLIANCE, 30);
    b.pass(HOUR);
    b.nowMs += 10 * DAY;
    b.leaderErrorMs = -YEAR;
    b.failOver();
    b.put();
    b.leaderErrorMs = 0;
    b.failOver();
    assertLockEndsAfter(30 * DAY);
  }

  @Test
  void bucketGetsNoLockUntilTheLeaderKnowsTheClocks() {
    b.serverReported = false;
    assertEquals(
        ErrorCode.RETRY,
        assertThrows(Refusal.class, () -> defaultRetention(Mode.COMPLIANCE, 1)).reply().code());
  }

  @Test
  void changeOfTheDefaultRetentionAppliesOnlyToLaterVersions() throws Exception {
    defaultRetention(Mode.COMPLIANCE, 3);
    b.put();
    defaultRetention(Mode.NONE, 0);
    b.put();
    b.delete(b.list().getFirst().id());
    assertLockEndsAfter(3 * DAY);
  }

  @Test
  void requestedRetentionReplacesTheDefault() throws Exception {
    defaultRetention(Mode.COMPLIANCE, 1);
    putLocked(Mode.COMPLIANCE, 5 * DAY);
    assertLockEndsAfter(5 * DAY);
  }

  @Test
  void lockEndsAtItsDateAcrossFailovers() throws Exception {
    defaultRetention(Mode.COMPLIANCE, 10);
    b.put();
    b.put();
    for (long errorMs : new long[] {YEAR, -YEAR, 0}) {
      b.leaderErrorMs = errorMs;
      b.failOver();
      b.pass(3 * DAY);
      assertLocked(() -> b.delete(b.list().getLast().id()));
    }
    assertLockEndsAfter(DAY);
  }

  @Test
  void outageCountsForATenthOfTheTermAtMost() throws Exception {
    defaultRetention(Mode.COMPLIANCE, 10);
    b.put();
    b.pass(DAY);
    b.nowMs += 60 * DAY;
    b.failOver();
    assertLockEndsAfter(8 * DAY);
  }

  @Test
  void complianceModeCanOnlyBeExtended() throws Exception {
    defaultRetention(Mode.NONE, 0);
    long inode = b.put();
    retain(inode, Mode.COMPLIANCE, 2 * DAY, false);
    assertLocked(() -> retain(inode, Mode.COMPLIANCE, DAY, true));
    assertLocked(() -> retain(inode, Mode.GOVERNANCE, 3 * DAY, true));
    assertLocked(() -> retain(inode, Mode.NONE, 0, true));
    assertLocked(() -> b.submit(b.deletion(b.find("").id(), true)));
    assertLocked(() -> b.submit(new Command.Unlink(b.bucket, KEY)));
    retain(inode, Mode.COMPLIANCE, 4 * DAY, false);
    assertLockEndsAfter(4 * DAY);
  }

  @Test
  void governanceModeIsShortenedOnlyByABypass() throws Exception {
    defaultRetention(Mode.GOVERNANCE, 10);
    long inode = b.put();
    assertLocked(() -> retain(inode, Mode.GOVERNANCE, DAY, false));
    retain(inode, Mode.GOVERNANCE, DAY, true);
    assertLockEndsAfter(DAY);
  }

  @Test
  void deletionSeesTheEndOfALockBeforeTheLeadersNextDuties() throws Exception {
    defaultRetention(Mode.COMPLIANCE, 1);
    b.put();
    String id = b.find("").id();
    b.nowMs += DAY - 1;
    assertLocked(() -> b.delete(id));
    b.nowMs++;
    b.delete(id);
  }

  @Test
  void legalHoldOutlastsTheRetention() throws Exception {
    defaultRetention(Mode.GOVERNANCE, 1);
    long inode = b.put();
    String id = b.find("").id();
    b.submit(new ObjectCommand.SetLegalHold(inode, true));
    b.pass(2 * DAY);
    assertLocked(() -> b.submit(b.deletion(id, true)));
    b.submit(new ObjectCommand.SetLegalHold(inode, false));
    b.delete(id);
  }

  @Test
  void objectLockNeedsVersioningAndKeepsIt() throws Exception {
    long inode = b.put();
    assertRefused(ErrorCode.INVALID, () -> retain(inode, Mode.COMPLIANCE, DAY, false));
    b.versioning(false);
    assertRefused(ErrorCode.CONFLICT, () -> defaultRetention(Mode.NONE, 0));
    b.versioning(true);
    assertRefused(ErrorCode.INVALID, () -> defaultRetention(Mode.GOVERNANCE, 0));
    assertThrows(Refusal.class, () -> defaultRetention(Mode.COMPLIANCE, 367));
    defaultRetention(Mode.NONE, 0);
    assertRefused(ErrorCode.CONFLICT, () -> b.versioning(false));
  }

  private static void assertRefused(ErrorCode code, Executable change) {
    assertEquals(code, assertThrows(AshlarException.class, change).code());
  }
}
