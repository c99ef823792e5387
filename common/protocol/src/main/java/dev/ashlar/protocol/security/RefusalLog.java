package dev.ashlar.protocol.security;

import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.internal.bounded.RateLimitedLog;
import org.slf4j.LoggerFactory;

/** Logs the failed authentications of one port at a bounded rate. Thread-safe. */
public final class RefusalLog {
  private final RateLimitedLog log =
      new RateLimitedLog(LoggerFactory.getLogger(RefusalLog.class), 10, System::nanoTime);
  private final String server;

  public RefusalLog(String server) {
    this.server = server;
  }

  public void refused(String address, String reason) {
    String text = SafeText.of(reason); // may quote an untrusted certificate
    log.warn(server + " refused the connection from " + address + ": " + text);
  }
}
