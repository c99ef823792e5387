package dev.ashlar.cluster.crash;

import static dev.ashlar.testing.Ports.free;

import dev.ashlar.master.config.MasterConfig.Peer;
import java.io.IOException;

/** Addresses for masters. */
final class Ports {
  private Ports() {}

  static Peer peer(String name) throws IOException {
    return new Peer(name, "127.0.0.1:" + free(), "127.0.0.1:" + free());
  }
}
