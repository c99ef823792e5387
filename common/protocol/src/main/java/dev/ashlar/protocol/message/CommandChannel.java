package dev.ashlar.protocol.message;

import dev.ashlar.protocol.AshlarException;

/**
 * Sends the commands and queries that the client's API does not offer, in a client's session.
 * Thread-safe.
 */
public interface CommandChannel {
  /** The user that owns the client's new files. */
  int uid();

  /** The group of the client's new files. */
  int gid();

  /** The command takes effect at most once, however often it has to be sent. */
  <T extends MasterReply> T submit(Command command, Class<T> reply) throws AshlarException;

  <T extends MasterReply> T query(MasterRequest request, Class<T> reply) throws AshlarException;
}
