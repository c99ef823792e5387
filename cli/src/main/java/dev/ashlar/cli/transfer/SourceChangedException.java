package dev.ashlar.cli.transfer;

import dev.ashlar.cli.FailedException;

/** A file was not copied, because it was written to or replaced meanwhile. */
public final class SourceChangedException extends FailedException {
  private static final long serialVersionUID = 1L;

  public SourceChangedException(String message) {
    super(message);
  }

  /** For a source whose listed attributes belong to another file. */
  public static SourceChangedException replaced(String path) {
    return new SourceChangedException(
        path + " was replaced after it was listed: run the command again");
  }
}
