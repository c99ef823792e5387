package dev.ashlar.master.server;

import dev.ashlar.master.config.MasterIdentity;
import dev.ashlar.master.config.MasterIdentity.Founder;
import dev.ashlar.master.state.cluster.Roster;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.Release;
import dev.ashlar.protocol.message.MasterReply.Introduced;
import dev.ashlar.protocol.message.MasterReply.KnownMaster;
import dev.ashlar.protocol.message.MasterRequest.Introduce;
import dev.ashlar.protocol.message.MonitorReply.PeerAddresses;
import dev.ashlar.protocol.message.MonitorRequest.AnnounceMaster;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Tells a starting master who this master is, and which incarnation (the random id of a master's
 * directory) it has recorded for the caller. See {@link ClusterBootstrap}. Thread-safe.
 */
final class IdentityService {
  private volatile String restoredFrom;
  private final boolean encrypted;
  private final BooleanSupplier diskFull;
  private volatile MasterIdentity identity;
  private volatile @Nullable PeerDiscovery discovery;

  IdentityService(
      MasterIdentity identity, String restoredFrom, boolean encrypted, BooleanSupplier diskFull) {
    this.restoredFrom = restoredFrom;
    this.encrypted = encrypted;
    this.diskFull = diskFull;
    this.identity = identity;
  }

  /** To be called after the identity was saved. */
  void update(MasterIdentity saved) {
    identity = saved;
  }

  /** To be called after the directory has got another master's newer state. */
  void restoredFrom(String backup) {
    restoredFrom = backup;
  }

  void discoverWith(PeerDiscovery started) {
    discovery = started;
  }

  PeerAddresses answer(AnnounceMaster other) throws AshlarException {
    PeerDiscovery started = discovery;
    if (started == null) {
      throw new AshlarException(ErrorCode.RETRY, "This master is starting");
    }
    return started.answer(other);
  }

  Introduced answer(Introduce asked, @Nullable MasterNode node) {
    MasterIdentity me = identity;
    long known =
        me.founders().stream()
            .filter(f -> f.name().equals(asked.name()))
            .mapToLong(Founder::incarnation)
            .findFirst()
            .orElse(0);
    Roster.MasterRow row =
        node == null ? null : node.metadata().read(t -> Roster.find(t, asked.name()));
    return new Introduced(
        me.name(),
        me.incarnation(),
        me.formed(),
        me.group(),
        row != null ? row.incarnation() : known,
        me.founders().stream().map(f -> new KnownMaster(f.name(), f.incarnation())).toList(),
        restoredFrom,
        FeatureLevel.LATEST,
        node == null ? 0 : node.metadata().world().wallMs(),
        encrypted,
        diskFull.getAsBoolean(),
        node == null ? null : node.metadata().replicator().slowDisk(),
        Release.VERSION,
        node == null ? "" : node.metadata().storeFull());
  }
}
