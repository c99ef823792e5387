package dev.ashlar.protocol;

/** Formats a count with its noun in the singular or plural, for messages. */
public final class Plural {
  private Plural() {}

  /** Returns "1 chunk" or "2 chunks". */
  public static String of(long count, String noun) {
    return count + " " + noun + (count == 1 ? "" : "s");
  }
}
