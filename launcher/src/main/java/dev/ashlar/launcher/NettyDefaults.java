package dev.ashlar.launcher;

import java.util.Map;

/**
 * What this program wants of Netty unless Java was started with another wish. They hold for a whole
 * process, so the client library leaves them to whoever uses it.
 */
public final class NettyDefaults {
  private static final Map<String, String> PROPERTIES =
      Map.of(
          // The first buffer would set up the flight recorder: a third of a short command.
          "io.netty.jfr.enabled", "false",
          // Else every 128th buffer gets a stack trace and a wrapper. Tests look at all of them.
          "io.netty.leakDetection.level", "disabled");

  private NettyDefaults() {}

  /** Call before anything of Netty is used. */
  public static void apply() {
    PROPERTIES.forEach(System.getProperties()::putIfAbsent);
  }
}
