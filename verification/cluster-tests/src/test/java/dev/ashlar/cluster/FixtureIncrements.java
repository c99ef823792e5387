package dev.ashlar.cluster;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;

/** Lengthens the Raft log until its first segments become increments. The entries compress well. */
final class FixtureIncrements {
  private static final int ENTRIES = 2_000;
  private static final int BYTES = 60_000;

  private FixtureIncrements() {}

  /** Takes the cluster's address. */
  public static void main(String[] args) throws IOException {
    try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(args[0]))) {
      for (int i = 0; i < ENTRIES; i++) {
        fs.setxattr(Attr.ROOT, "user.filler", new byte[BYTES], false, false);
      }
    }
  }
}
