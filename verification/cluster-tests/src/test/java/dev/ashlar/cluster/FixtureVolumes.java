package dev.ashlar.cluster;

import java.io.IOException;
import java.util.List;
import java.util.Random;

/** The volumes in the stored fixtures. Their history must never change. */
final class FixtureVolumes {
  static final int BLOCKS = 1_024;

  private static final int LARGE_MIB = 192;

  private FixtureVolumes() {}

  /** Arguments: the cluster's address, and {@code family} or {@code large}. */
  public static void main(String[] args) throws IOException {
    (args[1].equals("large") ? large() : family()).perform(args[0]);
  }

  /** The volume {@code vm}, which was rolled back, and its {@code clone}. Both have snapshots. */
  static VolumeScript family() {
    VolumeScript script = new VolumeScript(new Random(1));
    script.createFilled("vm", BLOCKS);
    churnAndSnapshot(script, "vm@s1", "vm@s2", "vm@s3");
    script.cloneSnapshot("vm@s3", "clone");
    churnAndSnapshot(script, "clone@c1", "clone@c2");
    script.rollback("vm@s2");
    churnAndSnapshot(script, "vm@s4");
    List.of("vm", "clone").forEach(volume -> script.churn(volume, 20, 8));
    return script;
  }

  /** A volume with many segments. */
  static VolumeScript large() {
    VolumeScript script = new VolumeScript(new Random(2));
    script.createFilled("large", LARGE_MIB << 8);
    for (String snapshot : List.of("large@l1", "large@l2")) {
      script.churn("large", LARGE_MIB, 64);
      script.snapshot(snapshot);
    }
    script.churn("large", 20, 8);
    return script;
  }

  private static void churnAndSnapshot(VolumeScript script, String... snapshots) {
    for (String snapshot : snapshots) {
      script.churn(VolumeScript.volumeOf(snapshot), 40, 8);
      script.snapshot(snapshot);
    }
  }
}
