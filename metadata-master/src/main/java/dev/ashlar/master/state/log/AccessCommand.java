package dev.ashlar.master.state.log;

import dev.ashlar.master.state.LockReplay;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.KnownHost;
import dev.ashlar.protocol.message.SecurityReply;
import dev.ashlar.protocol.security.IdentityRole;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The log commands of a cluster with credentials. */
public sealed interface AccessCommand extends LogCommand.Access {
  /**
   * A client's command with its sender, whose role the leader has checked.
   *
   * @param role null in the entries of releases before 0.5.0
   */
  @Tag(2000)
  record Authenticated(Caller caller, LogCommand.ClientCommand command, @Nullable IdentityRole role)
      implements AccessCommand {}

  /** Revokes the certificates that were issued for a name until a time. */
  @Tag(2001)
  record Revoke(String name, long issuedUntilMs) implements AccessCommand {}

  /** A {@link Revoke} that is refused if another host has taken the name. */
  @Tag(8601)
  record RevokeHost(KnownHost host, long issuedUntilMs) implements AccessCommand {}

  /** Stores credentials that the leader has seen, and drops the names that make room for them. */
  @Tag(5301)
  record NoteCredentials(List<SecurityReply.SeenCredential> seen, List<String> dropped)
      implements AccessCommand {}

  /** Removes an S3 key that came back with a backup. */
  @Tag(4191)
  record RemoveRestoredKey(String id) implements AccessCommand {}

  /** See {@link LockReplay}. */
  @Tag(5302)
  record RestoreLocks(List<Command> commands, ClockReading now) implements AccessCommand {}
}
