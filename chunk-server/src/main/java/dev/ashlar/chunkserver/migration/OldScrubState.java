package dev.ashlar.chunkserver.migration;

import java.util.List;
import java.util.Properties;

/**
 * Reads the scrub progress of releases before 0.7.0. They kept a pass after damage or on request
 * beside the regular one, under keys with a prefix.
 */
public final class OldScrubState {
  private static final String PREFIX = "search-";

  private OldScrubState() {}

  /** Makes that second pass, if there is one, the only pass. */
  public static void convert(Properties saved) {
    if (!saved.containsKey(PREFIX + "start")) {
      return;
    }
    boolean requested = Boolean.parseBoolean(saved.getProperty(PREFIX + "requested"));
    saved.setProperty("reason", requested ? "REQUEST" : "DAMAGE");
    for (String key : List.of("start", "chunk", "version", "index", "done", "waiting")) {
      saved.setProperty(key, saved.getProperty(PREFIX + key, ""));
    }
  }
}
