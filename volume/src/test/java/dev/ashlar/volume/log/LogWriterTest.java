package dev.ashlar.volume.log;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.protocol.internal.errors.Invariant;
import dev.ashlar.volume.engine.MemoryLog;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import org.junit.jupiter.api.Test;

final class LogWriterTest {
  @Test
  void batchDoesNotFreeItsOwnSegment() {
    MemoryLog file = new MemoryLog();
    SegmentTable segments = new SegmentTable(64);
    LogTail tail = new LogTail(segments, 64, 8, () -> 0, () -> {});
    LogWriter writer =
        new LogWriter(file, tail, segments, new ReentrantLock(), () -> 1 << 20, () -> 0);
    tail.batchWithRoom(0).punches = List.of(0L);
    assertThrows(Invariant.Violation.class, writer::flush);
    assertEquals(0, file.size());
  }
}
