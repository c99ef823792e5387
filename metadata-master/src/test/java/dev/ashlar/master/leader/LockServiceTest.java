package dev.ashlar.master.leader;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.config.Timing;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.server.LocalReplicator;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.LockClock;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.TreeCommand;
import java.util.HashSet;
import java.util.LongSummaryStatistics;
import java.util.Optional;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** When snapshot locks expire under wrong clocks, failovers and outages, in steps of an hour. */
class LockServiceTest {
  private static final long HOUR = 3_600_000;
  private static final long DAY = 24 * HOUR;
  private static final long YEAR = 365 * DAY;

  private final MemoryStore store = new MemoryStore();
  private final Metadata metadata =
      new Metadata(new LocalReplicator(store, 1), store, RealWorld.INSTANCE, null);
  private long trueMs = 50 * YEAR;
  private long leaderErrorMs;
  private long serverErrorMs;
  private boolean serverReported = true;
  private long leaders;
  private long sequence;
  private LockService service;

  LockServiceTest() throws AshlarException {
    metadata.proposeAndWait(
        new ContentLogCommand.InitAtLevel(
            new LogCommand.InitCluster(1, "mirror-1", 1, new byte[32]), FeatureLevel.LATEST));
    metadata.proposeAndWait(new ContentLogCommand.CountUsage());
    submit(new Command.OpenSession("test"));
    failOver();
  }

  private void submit(Command command) throws AshlarException {
    metadata.proposeAndWait(new LogCommand.ClientCommand(1, ++sequence, sequence, command, ""));
  }

  private Optional<LongSummaryStatistics> offsets() {
    return serverReported
        ? Optional.of(LongStream.of(serverErrorMs - leaderErrorMs).summaryStatistics())
        : Optional.empty();
  }

  private void failOver() {
    ClockReader clocks =
        new ClockReader(
            ++leaders, () -> trueMs * 1_000_000, () -> trueMs + leaderErrorMs, this::offsets);
    service = new LockService(metadata, Timing.DEFAULT, clocks);
    service.run();
  }

  private void lock(String name, long termMs) throws AshlarException {
    submit(
        new TreeCommand.CreateLockedSnapshot(
            new TreeCommand.CreateSnapshot(Attr.ROOT, name, 1, false, 0),
            termMs,
            service.start(termMs, false)));
  }

  private void pass(long ms) {
    for (long endMs = trueMs + ms; trueMs < endMs; service.run()) {
      trueMs += HOUR;
    }
  }

  private boolean isLocked(String name) {
    return metadata.read(
        t -> ProtectionRow.of(t, new ProtectionRow.Target(Attr.ROOT, name)).lock() != null);
  }

  private long timeUntilUnlocked(String name) {
    long fromMs = trueMs;
    while (isLocked(name) && trueMs - fromMs < YEAR) {
      pass(HOUR);
    }
    return trueMs - fromMs;
  }

  private void assertEndsWithinATenthAfter(long termMs, String name) {
    long lastedMs = timeUntilUnlocked(name);
    assertTrue(lastedMs >= termMs && lastedMs <= termMs * 1.1, lastedMs / HOUR + " h");
  }

  @Test
  void lockEndsAtItsDateAndThenCostsNothing() throws Exception {
    LockClock idle = metadata.read(LockClock::of);
    pass(YEAR);
    assertEquals(idle, metadata.read(LockClock::of));
    lock("s", 30 * DAY);
    assertEquals(30 * DAY, timeUntilUnlocked("s"));
    idle = metadata.read(LockClock::of);
    failOver();
    pass(DAY);
    assertEquals(idle, metadata.read(LockClock::of));
  }

  private int readingsIn(int minutes) {
    Set<LockClock> clocks = new HashSet<>(Set.of(metadata.read(LockClock::of)));
    for (int i = 0; i < minutes; i++) {
      trueMs += 60_000;
      service.run();
      clocks.add(metadata.read(LockClock::of));
    }
    return clocks.size() - 1;
  }

  @Test
  void clockIsStoredLessOftenWhileNothingChanges() throws Exception {
    lock("s", YEAR);
    assertEquals(40, readingsIn(40));
    long changes = metadata.changes();
    assertEquals(30 * 24 * 15, readingsIn(30 * 24 * 60));
    assertEquals(changes, metadata.changes(), "a reading must not cause a checkpoint");
    lock("t", HOUR);
    assertEquals(40, readingsIn(40));
  }

  @ParameterizedTest
  @ValueSource(longs = {YEAR, -YEAR})
  void leaderWithAWrongClockEndsNoLockEarly(long errorMs) throws Exception {
    lock("s", 30 * DAY);
    leaderErrorMs = errorMs;
    failOver();
    assertEndsWithinATenthAfter(30 * DAY, "s");
  }

  @ParameterizedTest
  @ValueSource(longs = {YEAR, -YEAR})
  void lockTakenUnderAWrongClockGetsItsTerm(long errorMs) throws Exception {
    leaderErrorMs = errorMs;
    failOver();
    lock("s", 30 * DAY);
    leaderErrorMs = 0;
    failOver();
    assertEndsWithinATenthAfter(30 * DAY, "s");
  }

  @Test
  void jumpOfAllClocksDuringATermEndsNoLockEarly() throws Exception {
    lock("s", 30 * DAY);
    leaderErrorMs = YEAR;
    serverErrorMs = YEAR;
    assertEquals(30 * DAY, timeUntilUnlocked("s"));
  }

  @Test
  void restartWithAllClocksAheadCostsATenthOfTheTermAtMost() throws Exception {
    lock("s", 30 * DAY);
    leaderErrorMs = YEAR;
    serverErrorMs = YEAR;
    failOver();
    assertEquals(27 * DAY, timeUntilUnlocked("s"));
  }

  @Test
  void repeatedFailoversGainNoTime() throws Exception {
    lock("s", 30 * DAY);
    for (int i = 0; i < 30 * 24 - 1; i++) {
      leaderErrorMs = i % 2 == 0 ? YEAR : -YEAR;
      failOver();
      pass(HOUR);
    }
    leaderErrorMs = 0;
    failOver();
    assertEquals(HOUR, timeUntilUnlocked("s"));
  }

  @Test
  void lockEndsAtItsDateAfterAnOutageOfATenthOfItsTerm() throws Exception {
    lock("s", 30 * DAY);
    pass(26 * DAY);
    trueMs += 3 * DAY;
    failOver();
    assertEquals(DAY, timeUntilUnlocked("s"));
  }

  @Test
  void outageOfWeeksDoesNotShortenALaterLock() throws Exception {
    lock("before", 10 * DAY);
    trueMs += 60 * DAY;
    failOver();
    lock("after", 30 * DAY);
    assertEquals(9 * DAY, timeUntilUnlocked("before"));
    assertEquals(21 * DAY, timeUntilUnlocked("after"));
  }

  @Test
  void newLeaderWaitsForTheClocksOfTheServers() throws Exception {
    lock("s", 10 * DAY);
    pass(9 * DAY);
    serverReported = false;
    leaderErrorMs = YEAR;
    failOver();
    assertTrue(isLocked("s"));
    assertEquals(ErrorCode.RETRY, assertThrows(Refusal.class, () -> lock("t", DAY)).reply().code());
  }

  @Test
  void termIsLimited() {
    service.requireAllowed(366 * DAY, false);
    service.requireAllowed(31 * DAY, true);
    assertThrows(Refusal.class, () -> service.requireAllowed(366 * DAY + 1, false));
    assertThrows(Refusal.class, () -> service.requireAllowed(31 * DAY + 1, true));
    assertThrows(Refusal.class, () -> service.requireAllowed(-1, false));
  }
}
