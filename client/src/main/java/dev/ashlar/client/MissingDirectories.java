package dev.ashlar.client;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import java.util.ArrayDeque;
import java.util.Deque;

/** Creates a directory with its missing parents, also while other clients do the same. */
record MissingDirectories(ClientServices services) {
  Attr create(String path, int mode) throws AshlarException {
    Deque<String> missing = new ArrayDeque<>();
    String known = Paths.normalize(path);
    while (true) {
      try {
        Attr attr =
            services
                .masters()
                .query(new MasterRequest.Resolve(known, true), MasterReply.Resolved.class)
                .attr();
        if (!attr.isDirectory()) {
          throw new AshlarException(
              ErrorCode.NOT_DIRECTORY, known + " is not a directory: " + path + " cannot be made");
        }
        return createBelow(attr, missing, mode);
      } catch (AshlarException e) {
        if (e.code() != ErrorCode.NOT_FOUND || known.equals("/")) {
          throw e;
        }
        missing.push(Paths.name(known));
        known = Paths.parent(known);
      }
    }
  }

  private Attr createBelow(Attr existing, Deque<String> names, int mode) throws AshlarException {
    Attr at = existing;
    for (String name : names) {
      try {
        at =
            services
                .masters()
                .change(
                    new Command.Mkdir(
                        at.inode(), name, mode, services.config().uid(), services.config().gid()));
      } catch (AshlarException e) {
        if (e.code() != ErrorCode.EXISTS) {
          throw e;
        }
        at = services.masters().lookup(at.inode(), name); // another client created it first
        if (!at.isDirectory()) {
          throw e;
        }
      }
    }
    return at;
  }
}
