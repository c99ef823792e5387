package dev.ashlar.volume.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.internal.errors.Invariant;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.SegmentTable;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A count that went to the wrong segment must not let the right one be freed. */
final class SegmentInvariantsTest {
  @Test
  void storeFreesNothingWhileACountIsNegative() {
    Segments segments = new Segments();
    Segments.Segment seeminglyDead = segments.add(1);
    Segments.Segment wrong = segments.add(1);
    segments.addWritten(seeminglyDead, 8);
    segments.addWritten(wrong, 8);
    assertEquals(List.of(seeminglyDead, wrong), segments.dead());
    segments.count(new Version(0, 1, Epoch.of(1, 1), new LanePosition(wrong.start)), -1);
    assertThrows(Invariant.Violation.class, segments::dead);
  }

  @Test
  void severalVersionsMayPointToOneBlock() {
    Segments segments = new Segments();
    Segments.Segment segment = segments.add(1);
    segments.addWritten(segment, 8);
    segments.count(new Version(0, 8, Epoch.of(1, 1), new LanePosition(segment.start)), 1);
    segments.count(new Version(0, 8, Epoch.of(1, 2), new LanePosition(segment.start)), 1);
    assertEquals(List.of(), segments.dead());
  }

  @Test
  void storeFreesNothingWhileItsTotalDisagrees() {
    Segments segments = new Segments();
    Segments.Segment segment = segments.add(1);
    segments.addWritten(segment, 8);
    segment.live = 1;
    assertThrows(Invariant.Violation.class, segments::dead);
  }

  @ParameterizedTest
  @ValueSource(ints = {-1, 9})
  void logFreesNothingWhileACountIsImpossible(int live) {
    SegmentTable table = new SegmentTable(8);
    for (long position = 0; position < 24; position++) {
      table.extendThrough(position);
    }
    table.adjustLive(8, live);
    assertThrows(Invariant.Violation.class, table::removeDead);
    assertTrue(table.contains(0));
  }
}
