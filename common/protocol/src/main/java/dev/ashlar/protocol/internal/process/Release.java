package dev.ashlar.protocol.internal.process;

import dev.ashlar.protocol.internal.text.SafeText;

/** The release of this program, and of its peers. */
public final class Release {
  public static final String VERSION = "0.8.0";

  private Release() {}

  /** Servers before 0.6.0 report only their feature level. */
  public static String of(String reported, int featureLevel) {
    if (!reported.isEmpty()) {
      return SafeText.of(reported, 32);
    }
    return featureLevel >= 3 ? "0." + featureLevel + ".0" : "before 0.3.0";
  }
}
