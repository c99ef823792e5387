package dev.ashlar.cluster;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Converts volumes of log format 1, with kills at every step. */
@Tag("slow")
final class VolumeConversionKillTest extends ConversionFixture {
  /** The count starts again with each snapshot, so that no job gets far beyond the last one. */
  @Test
  void conversionSurvivesAKillAtEveryStep() throws Exception {
    convert((last, converted) -> converted > 0 ? 1 : last + 1);
  }
}
