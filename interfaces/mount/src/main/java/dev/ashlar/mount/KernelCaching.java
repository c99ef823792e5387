package dev.ashlar.mount;

import java.time.Duration;

/** How long the kernel may use the names and attributes that a mount has given it. */
final class KernelCaching {
  static final Duration TTL = Duration.ofMillis(500);

  private KernelCaching() {}
}
