package dev.ashlar.cli.command;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.FeatureReply.Features;
import org.junit.jupiter.api.Test;

class UpgradeCommandTest {
  @Test
  void clusterIsUpToDateOnlyIfItsLeaderKnowsTheLatestLevel() {
    for (int level = 5; level <= FeatureLevel.LATEST; level++) {
      String text = UpgradeCommand.describe(new Features(level, level, false, 0));
      assertEquals(level == FeatureLevel.LATEST, text.contains("up to date"), text);
    }
  }
}
