package dev.ashlar.cli;

import dev.ashlar.protocol.AshlarException;
import java.nio.file.NoSuchFileException;
import org.jspecify.annotations.Nullable;

/** Prints the error of a command: as a line of text or, with {@code --json}, with a reason. */
public final class ErrorReport {
  private record Report(String reason, String message) {}

  private ErrorReport() {}

  public static void print(
      Terminal terminal, boolean json, String line, @Nullable Throwable failure) {
    terminal.out().flush();
    terminal
        .err()
        .println(json ? Json.compact(new Report(reason(failure), line)) : Terminal.harmless(line));
  }

  private static String reason(@Nullable Throwable failure) {
    return switch (failure) {
      case null -> "other";
      case UsageException _ -> "usage";
      case NoSuchFileException _ -> "missing";
      case AshlarException e -> reason(e);
      default -> reason(failure.getCause());
    };
  }

  private static String reason(AshlarException e) {
    return switch (e.code()) {
      case NOT_FOUND -> "missing";
      case EXISTS -> "exists";
      case LEASE_LOST -> "in-use";
      case NOT_EMPTY -> "not-empty";
      case UNAVAILABLE, TIMEOUT, NOT_LEADER, RETRY, SESSION_EXPIRED, DATA_AWAY -> "unreachable";
      case NO_SPACE -> "no-space";
      case DATA_LOST, CORRUPT -> "damaged";
      case PERMISSION ->
          switch (e.reason()) {
            case SNAPSHOT_HELD -> "in-use";
            case SNAPSHOT_LOCKED, OBJECT_LOCKED -> "locked";
            default -> "denied";
          };
      default -> "other";
    };
  }
}
