package dev.ashlar.protocol.internal.concurrent;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.errors.Calls;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class RetryTest {
  private final Retry patient = new Retry(RealWorld.INSTANCE, Duration.ofMinutes(1));

  private static Calls.Call<String, AshlarException> failing(ErrorCode... codes) {
    Deque<ErrorCode> left = new ArrayDeque<>(List.of(codes));
    return () -> {
      if (left.isEmpty()) {
        return "done";
      }
      throw new AshlarException(left.remove(), "failed");
    };
  }

  private static ErrorCode failure(Retry retry, ErrorCode... codes) {
    return assertThrows(AshlarException.class, () -> retry.call(failing(codes))).code();
  }

  @Test
  void retriesOnlyTemporaryFailures() throws Exception {
    assertEquals("done", patient.call(failing(ErrorCode.TIMEOUT, ErrorCode.DATA_AWAY)));
    assertEquals(ErrorCode.DATA_LOST, failure(patient, ErrorCode.RETRY, ErrorCode.DATA_LOST));
  }

  @Test
  void retryForMissingServersDoesNotRepeatATimedOutCall() {
    Retry retry = new Retry(RealWorld.INSTANCE, Duration.ofMinutes(1), Retry::lacksServers);
    assertEquals(ErrorCode.TIMEOUT, failure(retry, ErrorCode.UNAVAILABLE, ErrorCode.TIMEOUT));
  }

  @Test
  void stopsAtTheTimeoutOrAnInterrupt() {
    assertEquals(
        ErrorCode.RETRY, failure(new Retry(RealWorld.INSTANCE, Duration.ZERO), ErrorCode.RETRY));
    Thread.currentThread().interrupt();
    assertEquals(ErrorCode.RETRY, failure(patient, ErrorCode.RETRY));
    assertTrue(Thread.interrupted());
  }

  @Test
  void countedRetryStopsAtItsLimitAndAtOtherFailures() throws Exception {
    ErrorCode timeout = ErrorCode.TIMEOUT;
    assertEquals("done", Retry.times(3, Retry::isOutage, failing(timeout, timeout)));
    assertThrows(
        AshlarException.class, () -> Retry.times(2, Retry::isOutage, failing(timeout, timeout)));
    assertThrows(
        AshlarException.class, () -> Retry.times(3, Retry::isOutage, failing(ErrorCode.EXISTS)));
  }

  @Test
  void backoffDoublesUpToItsLimit() {
    Backoff backoff = new Backoff(10, 50);
    assertEquals(
        List.of(10L, 20L, 40L, 50L, 50L),
        LongStream.generate(backoff::nextMs).limit(5).boxed().toList());
  }
}
