package dev.ashlar.master.previous;

import dev.ashlar.master.state.log.AccessCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.protocol.message.ErrorReply;
import java.util.Optional;

/**
 * Keeps the commands that the previous release does not know out of the log until the level has
 * been raised, because a master that cannot decode an entry stops.
 */
public final class FeatureGate {
  /** The commands of this release have tags from here on, and all released ones lower tags. */
  static final int FIRST_NEW_TAG = 8000;

  private FeatureGate() {}

  /** The answer to a command that must not be written to the log at this level. */
  public static Optional<ErrorReply> refusal(LogCommand command, int level) {
    Class<?> type = type(command);
    return level >= FeatureLevel.LATEST || type.getAnnotation(Tag.class).value() < FIRST_NEW_TAG
        ? Optional.empty()
        : Optional.of(
            new ErrorReply(
                ErrorCode.UNSUPPORTED_VERSION,
                FeatureLevel.tooLow(
                    level, FeatureLevel.LATEST, "The operation " + type.getSimpleName())));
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
