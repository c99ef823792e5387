package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.CommitFiles.Name;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import java.util.stream.Collectors;

/** Helpers for the names that commits give. */
public final class Names {
  private Names() {}

  /** A name as messages show it. */
  public static String describe(Name name) {
    String path =
        name.directories().stream().map(directory -> directory + "/").collect(Collectors.joining());
    return "'" + path + name.name() + "' in directory " + name.parent();
  }

  /** The deepest directory of a name that exists now, from which a new file inherits. */
  public static long existingDirectory(MasterClient masters, Name name) throws AshlarException {
    long directory = name.parent();
    try {
      for (String child : name.directories()) {
        directory =
            masters
                .query(new MasterRequest.Lookup(directory, child), MasterReply.AttrReply.class)
                .attr()
                .inode();
      }
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
    }
    return directory;
  }
}
