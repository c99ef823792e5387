package dev.ashlar.block.nbd;

import dev.ashlar.cli.Description;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.volume.hosting.Client;
import dev.ashlar.volume.inspection.VolumeDiff;
import java.util.List;
import java.util.function.Consumer;

/**
 * The exports that one NBD client's certificate permits. The cluster sees only the gateway's
 * identity, so the gateway enforces the client's limits.
 */
record PermittedExports(Exports all, PeerIdentity client, Consumer<String> refusals)
    implements Exports {
  @Override
  public List<String> names() throws AshlarException {
    return all.names().stream().filter(this::permits).toList();
  }

  @Override
  public Description describe(String name) throws AshlarException {
    check(name);
    Description export = all.describe(name);
    return new Description(export.size(), export.readOnly() || client.readOnly());
  }

  @Override
  public Use open(String name, boolean readOnly, Client source) throws AshlarException {
    check(name);
    return all.open(name, readOnly || client.readOnly(), source.authenticatedAs(client.name()));
  }

  @Override
  public List<String> bitmaps(String name) throws AshlarException {
    return permits(name) ? all.bitmaps(name) : List.of();
  }

  @Override
  public VolumeDiff changes(String name, String since) throws AshlarException {
    check(name);
    return all.changes(name, since);
  }

  private boolean permits(String export) {
    String volume = client.volume();
    return switch (client.role()) {
      case ADMIN -> true;
      case MASTER, CHUNK_SERVER, REPLICATION -> false;
      case CLIENT ->
          volume == null
              ? !Caller.of(client).isRestricted()
              : VolumeFiles.isCovered(export, volume);
    };
  }

  private void check(String export) throws AshlarException {
    if (!permits(export)) {
      String reason =
          "The credentials of "
              + client
              + " do not permit this export: use client credentials issued with its --volume";
      refusals.accept(reason);
      throw new AshlarException(ErrorCode.PERMISSION, reason);
    }
  }
}
