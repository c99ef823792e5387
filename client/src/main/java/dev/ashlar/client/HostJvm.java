package dev.ashlar.client;

import io.netty.util.internal.PlatformDependent;
import org.slf4j.LoggerFactory;

/** Adapts the library to the JVM of the application that uses it. */
final class HostJvm {
  private static final String SLF4J_VERBOSITY = "slf4j.internal.verbosity";

  private HostJvm() {}

  /** Starts SLF4J, which Netty uses too, without its warning that there is no logging provider. */
  static synchronized void startLoggingQuietly() {
    if (System.getProperty(SLF4J_VERBOSITY) == null) {
      System.setProperty(SLF4J_VERBOSITY, "ERROR");
      try {
        var _ = LoggerFactory.getILoggerFactory();
      } finally {
        System.clearProperty(SLF4J_VERBOSITY);
      }
    }
  }

  /** The value of -XX:MaxDirectMemorySize, which defaults to that of -Xmx. */
  static long directMemoryLimit() {
    return PlatformDependent.maxDirectMemory();
  }
}
