package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommandChannel;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;

/** Passes commands to the session of a client. */
public record SessionChannel(MasterClient masters, int uid, int gid) implements CommandChannel {
  @Override
  public <T extends MasterReply> T submit(Command command, Class<T> reply) throws AshlarException {
    return masters.submit(command, reply);
  }

  @Override
  public <T extends MasterReply> T query(MasterRequest request, Class<T> reply)
      throws AshlarException {
    return masters.query(request, reply);
  }
}
