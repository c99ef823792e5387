package dev.ashlar.cli;

import java.io.IOException;

/** Signals that a command failed. The message is one sentence for the user. */
public class FailedException extends IOException {
  private static final long serialVersionUID = 1L;

  public FailedException(String message) {
    super(message);
  }

  public FailedException(String message, Throwable cause) {
    super(message, cause);
  }
}
