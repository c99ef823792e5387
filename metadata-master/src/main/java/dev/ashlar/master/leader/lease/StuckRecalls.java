package dev.ashlar.master.leader.lease;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.lease.DelegationTable;
import dev.ashlar.master.state.log.PosixLogCommand;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Revokes the delegations whose holders renew their leases, but make no progress after a recall.
 */
final class StuckRecalls {
  private static final Logger LOG = LoggerFactory.getLogger(StuckRecalls.class);
  private static final long TIMEOUT_NS = TimeUnit.MINUTES.toNanos(10);

  private final Metadata metadata;

  /** When each recalled delegation last made progress. */
  private Map<PosixLogCommand.RevokeDelegation, Long> sinceNs = Map.of();

  StuckRecalls(Metadata metadata) {
    this.metadata = metadata;
  }

  void run(long nowNs) {
    Map<PosixLogCommand.RevokeDelegation, Long> seen = new HashMap<>();
    for (DelegationTable.Row row : metadata.read(DelegationTable::recalled)) {
      var revocation = new PosixLogCommand.RevokeDelegation(row.end(), row.sequence());
      long firstNs = sinceNs.getOrDefault(revocation, nowNs);
      seen.put(revocation, firstNs);
      if (nowNs - firstNs >= TIMEOUT_NS) {
        LOG.warn(
            "Revoking a delegation of client {}, which has not returned it",
            Long.toHexString(row.client()));
        var _ = metadata.propose(revocation);
      }
    }
    sinceNs = seen;
  }
}
