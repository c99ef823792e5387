package dev.ashlar.protocol;

/** The release of this program, and of its peers. */
public final class Release {
  public static final String VERSION = "0.8.0";

  /** The only earlier release whose programs work with this one. */
  public static final String PREVIOUS = "0.7.0";

  private Release() {}

  /** The release that a peer has reported, made safe to print. */
  public static String of(String reported) {
    return reported.isEmpty() ? "before " + PREVIOUS : SafeText.of(reported, 32);
  }
}
