package dev.ashlar.master.state;

import dev.ashlar.master.state.access.CommandGuard;
import dev.ashlar.protocol.message.Command;
import org.jspecify.annotations.Nullable;

/**
 * Everything that the guards of the masters know about one client command. The role that its sender
 * needs is declared on the command's record.
 *
 * @param limited checks the command of a sender with a uid, path or volume, and returns the form
 *     that it may apply. Null if such a sender can never use the command
 * @param unleasedFile a file that the command can reach without a name and without its lease, or 0.
 *     The leader hides the staged files of other identities from such commands
 */
public record Declaration(Footprint footprint, @Nullable Rule limited, long unleasedFile) {
  /** Returns the permitted form of a command, or throws a refusal. */
  @FunctionalInterface
  public interface Rule {
    Command apply(CommandGuard guard, Command command);
  }

  Declaration reaching(long file) {
    return new Declaration(footprint, limited, file);
  }

  /** The form of the command that a limited sender may apply. */
  Command permit(CommandGuard guard, Command command) {
    if (limited == null) {
      throw guard.closed(command);
    }
    return limited.apply(guard, command);
  }
}
