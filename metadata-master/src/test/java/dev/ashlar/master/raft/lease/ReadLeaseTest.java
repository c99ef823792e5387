package dev.ashlar.master.raft.lease;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future.State;
import org.junit.jupiter.api.Test;

/** When the leader "a" may answer a read. */
final class ReadLeaseTest {
  private static final List<String> THREE = List.of("a", "b", "c");

  private final ReadLease lease = new ReadLease("a", true, Runnable::run);
  private List<List<String>> memberships = List.of(THREE);

  private void promise(String follower, long term, long sentNs) {
    lease.acknowledged(follower, lease.sending(term, sentNs, sentNs), 100);
  }

  private boolean holds(long term, long nowNs) {
    return lease.barrier(term, memberships, nowNs, nowNs).isDone();
  }

  @Test
  void leaseStartsWithTheRequestAndEndsBeforeThePromise() {
    assertFalse(holds(1, 0));
    promise("b", 1, 1000);
    promise("b", 1, 950);
    assertTrue(holds(1, 1069));
    assertFalse(holds(1, 1070));
  }

  @Test
  void leaseEndsWhenEitherClockSaysSo() {
    lease.acknowledged("b", lease.sending(1, 1000, 5000), 100);
    assertTrue(lease.barrier(1, memberships, 1069, 5069).isDone());
    assertFalse(lease.barrier(1, memberships, 1001, 5070).isDone(), "the machine was suspended");
    assertFalse(lease.barrier(1, memberships, 1070, 4000).isDone(), "the clock was set back");
  }

  @Test
  void leaseIsValidOnlyInItsOwnTerm() {
    promise("b", 1, 1000);
    assertFalse(holds(2, 1001));
    promise("c", 2, 900);
    promise("b", 1, 1000);
    assertTrue(holds(2, 901));
    assertFalse(holds(2, 1001));
    assertFalse(holds(1, 901));
  }

  @Test
  void leaseNeedsAMajorityOfEachMembership() {
    memberships = List.of(THREE, List.of("c", "d", "e"));
    promise("b", 1, 1000);
    promise("d", 1, 1000);
    promise("stranger", 1, 1000);
    assertFalse(holds(1, 1001), "the leader is no member of the second");
    promise("e", 1, 1000);
    assertTrue(holds(1, 1001));
    memberships = List.of(List.of("a", "b", "x", "y"));
    assertFalse(holds(1, 1001));
    memberships = List.of(List.of("a"));
    assertTrue(holds(1, 5000));
  }

  @Test
  void theClockMayWrapAround() {
    promise("b", 1, Long.MAX_VALUE - 10);
    assertTrue(holds(1, Long.MIN_VALUE + 10));
    assertFalse(holds(1, Long.MIN_VALUE + 200));
  }

  @Test
  void withoutAPromiseOnlyALaterRequestConfirmsARead() {
    ReadLease.Request earlier = lease.sending(1, 1000, 1000);
    CompletableFuture<Void> read = lease.barrier(1, memberships, 1000, 1000);
    lease.acknowledged("b", earlier, 0);
    assertFalse(read.isDone());
    assertTrue(lease.awaits("b"));
    lease.acknowledged("b", lease.sending(1, 1000, 1000), 0);
    assertEquals(State.SUCCESS, read.state());
    assertFalse(lease.awaits("c"));
    assertFalse(holds(1, 1000));
  }

  @Test
  void waitingReadsFailWithTheirTermOrAfterATimeout() {
    CompletableFuture<Void> old = lease.barrier(1, memberships, 0, 0);
    promise("b", 2, 0);
    CompletableFuture<Void> read = lease.barrier(2, memberships, 1000, 1000);
    lease.expire(2, 1000);
    assertEquals(State.FAILED, old.state());
    assertFalse(read.isDone());
    lease.expire(2, 1001 + ReadLease.MAX_WAIT.toNanos());
    assertEquals(State.FAILED, read.state());
  }

  @Test
  void waitingReadsAreBounded() {
    for (int i = 0; i < ReadLease.MAX_WAITING; i++) {
      assertFalse(holds(1, 0));
    }
    assertEquals(State.FAILED, lease.barrier(1, memberships, 0, 0).state());
  }

  @Test
  void noPromiseIsAskedForWhileSuspendedOrDisabled() {
    promise("b", 1, 0);
    assertTrue(lease.suspend());
    assertFalse(lease.sending(1, 0, 0).asksPromise());
    lease.resume();
    assertTrue(lease.sending(1, 0, 0).asksPromise());
    assertFalse(new ReadLease("a", false, Runnable::run).sending(1, 0, 0).asksPromise());
  }
}
