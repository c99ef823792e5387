package dev.ashlar.protocol.internal.errors;

import java.util.function.Supplier;

/**
 * Checks a condition that only a bug can break, before a step that frees or overwrites data. Unlike
 * an {@code assert}, it runs in production.
 */
public final class Invariant {
  /** It ends the job or the process. Nothing may catch it and go on with the step. */
  public static final class Violation extends IllegalStateException {
    private static final long serialVersionUID = 1L;

    private Violation(String finding) {
      super(
          finding + ". That is a bug in Ashlar, so this step has freed nothing: please report it");
    }
  }

  private Invariant() {}

  /**
   * @param finding says what is wrong, with the numbers
   */
  public static void check(boolean holds, Supplier<String> finding) {
    if (!holds) {
      throw new Violation(finding.get());
    }
  }
}
