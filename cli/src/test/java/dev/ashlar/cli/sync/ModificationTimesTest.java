package dev.ashlar.cli.sync;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import org.junit.jupiter.api.Test;

class ModificationTimesTest {
  private static final String FAT_EPOCH = "1980-01-01T00:00:00Z";
  private static final String NOW = "2027-01-01T00:00:00.123456789Z";
  private static final Attr OLD = file("1970-01-02T00:00:00Z", NOW);

  private static Attr file(String modified, String changed) {
    return new Attr(2, FileType.FILE, 0644, 0, 0, 1, 1, 0, 0, ns(modified), ns(changed), "");
  }

  private static long ns(String time) {
    return Instant.EPOCH.until(Instant.parse(time), ChronoUnit.NANOS);
  }

  @Test
  void earliestTimeOfFatStandsForEarlierOnes() {
    for (String stored : List.of(FAT_EPOCH, "1979-12-31T23:00:00Z")) {
      assertTrue(ModificationTimes.isClamped(OLD, file(stored, stored)));
      assertTrue(ModificationTimes.areSame(OLD, file(stored, stored), true));
    }
  }

  @Test
  void otherFileSystemsAndLaterSourcesAreNotClamped() {
    assertFalse(ModificationTimes.areSame(OLD, file(FAT_EPOCH, NOW), true));
    assertFalse(ModificationTimes.areSame(OLD, file(FAT_EPOCH, FAT_EPOCH), false));
    assertFalse(ModificationTimes.areSame(file(NOW, NOW), file(FAT_EPOCH, FAT_EPOCH), true));
  }
}
