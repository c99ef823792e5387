package dev.ashlar.master.state;

import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.Tag;

/**
 * Tells which feature level a command needs. The leader keeps a command out of the log until then,
 * because a master that cannot decode an entry stops.
 */
public final class FeatureGate {
  /** The commands of level 1 have tags below 1000, those of level 2 below 2000, and so on. */
  private static final int TAGS_PER_LEVEL = 1000;

  /** The last level that has introduced commands. */
  private static final int LAST_LEVEL_WITH_TAGS = 8;

  private FeatureGate() {}

  /** The lowest level at which the command may be written to the log. */
  public static int neededLevel(LogCommand command) {
    if (command instanceof AccessCommand.Authenticated a) {
      return Math.max(FeatureLevel.JOURNAL, neededLevel(a.command()));
    }
    boolean setsLevel =
        command instanceof ContentLogCommand.InitAtLevel
            || command instanceof ContentLogCommand.RaiseLevel;
    int tag = type(command).getAnnotation(Tag.class).value();
    return setsLevel
        ? FeatureLevel.INITIAL
        : Math.min(FeatureLevel.INITIAL + tag / TAGS_PER_LEVEL, LAST_LEVEL_WITH_TAGS);
  }

  /** The answer to a command that needs more than {@code level}. */
  public static ErrorReply refusal(LogCommand command, int level) {
    return new ErrorReply(
        ErrorCode.UNSUPPORTED_VERSION,
        FeatureLevel.tooLow(
            level, neededLevel(command), "The operation " + type(command).getSimpleName()));
  }

  private static Class<?> type(LogCommand command) {
    if (command instanceof AccessCommand.Authenticated a) {
      return type(a.command());
    }
    return command instanceof LogCommand.ClientCommand c
        ? c.command().getClass()
        : command.getClass();
  }
}
