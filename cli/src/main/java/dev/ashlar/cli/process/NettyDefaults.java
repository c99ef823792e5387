package dev.ashlar.cli.process;

import java.util.Map;

/**
 * Sets Ashlar's defaults for Netty's system properties, unless the user has set them. They affect
 * the whole process, so the client library leaves them to the application.
 */
public final class NettyDefaults {
  private static final Map<String, String> PROPERTIES =
      Map.of(
          // The first buffer would initialize JFR, which takes a third of a short command.
          "io.netty.jfr.enabled", "false",
          // Otherwise every 128th buffer gets a stack trace and a wrapper.
          "io.netty.leakDetection.level", "disabled");

  private NettyDefaults() {}

  /** Call before any Netty class is used. */
  public static void apply() {
    PROPERTIES.forEach(System.getProperties()::putIfAbsent);
  }
}
