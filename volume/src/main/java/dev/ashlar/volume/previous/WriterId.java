package dev.ashlar.volume.previous;

/**
 * Identifies one writer of a volume. Its text is {@code [detached-][ENDPOINT.]RANDOM[.movable]}.
 * Logs store that text and the previous release reads it, so the kind cannot get a field of its own
 * there. Only this class knows the syntax.
 *
 * @param endpoint the socket of the writer's gateway, or empty
 */
public record WriterId(Kind kind, String endpoint, String random) {
  private static final String DETACHED_PREFIX = "detached-";
  private static final String MOVABLE_SUFFIX = ".movable";

  /** What has written the id. */
  public enum Kind {
    ORDINARY,
    /** A mapping whose lease a later movable mapping may break. */
    MOVABLE,
    /** A forced detach, which has replaced the id of the fenced writer. */
    DETACHED
  }

  /** Accepts any text, and {@link #toString} returns the same text. */
  public static WriterId parse(String text) {
    if (text.startsWith(DETACHED_PREFIX)) {
      return new WriterId(Kind.DETACHED, "", text.substring(DETACHED_PREFIX.length()));
    }
    boolean movable = text.endsWith(MOVABLE_SUFFIX);
    String rest = movable ? text.substring(0, text.length() - MOVABLE_SUFFIX.length()) : text;
    Kind kind = movable ? Kind.MOVABLE : Kind.ORDINARY;
    int dot = rest.indexOf('.');
    return dot <= 0
        ? new WriterId(kind, "", rest)
        : new WriterId(kind, rest.substring(0, dot), rest.substring(dot + 1));
  }

  @Override
  public String toString() {
    String text = endpoint.isEmpty() ? random : endpoint + "." + random;
    return switch (kind) {
      case ORDINARY -> text;
      case MOVABLE -> text + MOVABLE_SUFFIX;
      case DETACHED -> DETACHED_PREFIX + text;
    };
  }
}
