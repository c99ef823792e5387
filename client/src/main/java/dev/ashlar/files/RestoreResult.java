package dev.ashlar.files;

import java.util.List;

/** The outcome of {@link DirectorySnapshots#restore(String)}. Immutable. */
public final class RestoreResult {
  private final Snapshot before;
  private final List<String> notices;

  RestoreResult(Snapshot before, List<String> notices) {
    this.before = before;
    this.notices = List.copyOf(notices);
  }

  /**
   * The snapshot of the state before the restore. Restoring it undoes the restore. It keeps the
   * replaced data until it is deleted.
   */
  public Snapshot before() {
    return before;
  }

  /**
   * Sentences for people about the quotas, schedules and other settings that were restored, or
   * could not be. There are at most 1,000, and a last one that counts any others.
   */
  public List<String> notices() {
    return notices;
  }
}
