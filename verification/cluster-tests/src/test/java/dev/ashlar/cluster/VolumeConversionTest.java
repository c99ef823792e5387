package dev.ashlar.cluster;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Converts volumes of log format 1, with a kill after ever more steps. */
@Tag("slow")
final class VolumeConversionTest extends ConversionFixture {
  @Test
  void conversionSurvivesKills() throws Exception {
    convert((last, _) -> last + 2);
  }
}
