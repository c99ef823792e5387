package dev.ashlar.cli.admin;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.Release;
import dev.ashlar.protocol.message.FeatureReply.Features;
import java.util.List;
import org.junit.jupiter.api.Test;

class UpgradeCommandTest {
  @Test
  void releasesAreComparedByNumber() {
    for (String release : List.of("before 0.3.0", "0.6.0", "0.6.11")) {
      assertTrue(UpgradeCommand.isOlder(release), release);
    }
    for (String release : List.of(Release.VERSION, "0.100.0", "10.0.0")) {
      assertFalse(UpgradeCommand.isOlder(release), release);
    }
  }

  @Test
  void clusterIsUpToDateOnlyIfItsLeaderKnowsTheLatestLevel() {
    for (int level = 5; level <= FeatureLevel.LATEST; level++) {
      String text = UpgradeCommand.describe(new Features(level, level, false, 0));
      assertEquals(level == FeatureLevel.LATEST, text.contains("up to date"), text);
    }
  }
}
