package dev.ashlar.client.internal.batch;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Predicts the group of a new file, with one query a second for each directory. Thread-safe. */
public final class DirectoryGroups {
  private static final int MAX_KNOWN = 256;
  private static final long VALID_NS = 1_000_000_000;

  private record Known(Attr directory, long atNs) {}

  private final ClientServices services;
  private final Map<Long, Known> known = new ConcurrentHashMap<>();

  DirectoryGroups(ClientServices services) {
    this.services = services;
  }

  /** The group that a file gets in a directory if it is created with {@code gid}. */
  public int in(long directory, int gid) throws AshlarException {
    long nowNs = services.world().nanoTime();
    Known last = known.get(directory);
    if (last == null || nowNs - last.atNs > VALID_NS) {
      MasterReply.AttrReply reply =
          Calls.orNull(
              () ->
                  services
                      .masters()
                      .query(new MasterRequest.GetAttr(directory), MasterReply.AttrReply.class),
              ErrorCode.NOT_FOUND,
              ErrorCode.PERMISSION);
      if (reply == null) {
        return gid; // the commit reports it
      }
      if (known.size() >= MAX_KNOWN) {
        known.clear();
      }
      last = new Known(reply.attr(), nowNs);
      known.put(directory, last);
    }
    return Attrs.group(last.directory, gid);
  }
}
