package dev.ashlar.chunkserver.store.engine;

import java.util.logging.Level;
import java.util.logging.Logger;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/** Silences the store's log in tests that cause thousands of failures. */
final class QuietLog implements BeforeAllCallback, AfterAllCallback {
  /** A strong reference, because a garbage-collected logger loses its level. */
  private static final Logger STORE = Logger.getLogger("dev.ashlar.chunkserver.store");

  @Override
  public void beforeAll(ExtensionContext context) {
    STORE.setLevel(Level.OFF);
  }

  @Override
  public void afterAll(ExtensionContext context) {
    STORE.setLevel(null);
  }
}
