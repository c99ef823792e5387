package dev.ashlar.cluster;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Converts volumes of release 0.6.0, with a kill after ever more steps. */
@Tag("slow")
final class VolumeConversionTest extends ConversionFixture {
  @Override
  int largeMib() {
    return 48;
  }

  @Test
  void conversionSurvivesKills() throws Exception {
    convert((last, _) -> last + 2);
  }
}
