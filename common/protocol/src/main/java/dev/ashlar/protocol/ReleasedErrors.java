package dev.ashlar.protocol;

import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Derives the reason of an error from its message, for peers before 0.5.0, which send no reason.
 * Clients of those releases match the same messages, so the masters must not reword them.
 */
final class ReleasedErrors {
  record Explanation(ErrorReason reason, String argument) {}

  /** The first group of the pattern, if it has one, is the argument. */
  private record Sentence(ErrorReason reason, Set<ErrorCode> codes, Pattern start) {}

  private static final List<Sentence> SENTENCES =
      List.of(
          sentence(ErrorReason.IN_PROGRESS, "A large change is being applied", ErrorCode.RETRY),
          sentence(ErrorReason.QUOTA_EXCEEDED, "Disk quota exceeded", ErrorCode.NO_SPACE),
          sentence(ErrorReason.READ_ONLY_SNAPSHOT, "A snapshot is read-only", ErrorCode.PERMISSION),
          sentence(
              ErrorReason.NARROW_CODE,
              "Writes are only possible with the narrower code ([a-z0-9-]+): ",
              ErrorCode.UNAVAILABLE,
              ErrorCode.NO_SPACE,
              ErrorCode.RETRY,
              ErrorCode.CONFLICT),
          sentence(ErrorReason.CHUNK_REJECTED, "Chunk (\\d{1,10})\\b", ErrorCode.CONFLICT),
          sentence(
              ErrorReason.NO_SUCH_INODE,
              "inode (\\d+): no such file or directory$",
              ErrorCode.NOT_FOUND),
          sentence(
              ErrorReason.NO_SUCH_NAME,
              "(?s).*: no such (?:file or directory|object)$",
              ErrorCode.NOT_FOUND));

  private ReleasedErrors() {}

  private static Sentence sentence(ErrorReason reason, String start, ErrorCode... codes) {
    return new Sentence(reason, Set.of(codes), Pattern.compile(start));
  }

  static Explanation explain(ErrorCode code, String message) {
    for (Sentence sentence : SENTENCES) {
      Matcher match = sentence.start.matcher(message);
      if (sentence.codes.contains(code) && match.lookingAt()) {
        return new Explanation(sentence.reason, match.groupCount() == 0 ? "" : match.group(1));
      }
    }
    return new Explanation(ErrorReason.NONE, "");
  }
}
