package dev.ashlar.monitor.console;

import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.monitor.cluster.ClusterReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.health.PolicyMargin;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.MonitorRequest;
import dev.ashlar.volume.catalog.VolumeInfo;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The health of one volume's data, in the JSON of {@code /api/volumes}.
 *
 * @param state healthy, degraded, unreadable or unknown
 * @param spareDisks how many more disks can fail; null unless it is healthy or degraded
 */
record VolumeHealth(String state, @Nullable Integer spareDisks) {
  static final VolumeHealth UNKNOWN = new VolumeHealth("unknown", null);

  /**
   * What the leader knows about the data of all volumes.
   *
   * @param unreadable the files with unreadable data; null if health reports none
   */
  record Source(List<PolicyMargin> margins, @Nullable RiskView unreadable) {
    static Source read(ClusterReader reader, HealthReport health) throws AshlarException {
      ClusterAdmin admin = reader.fs().admin();
      boolean anyUnreadable =
          health.reasons().stream()
              .anyMatch(
                  r -> HealthCode.DATA_LOST.matches(r) || HealthCode.DATA_UNAVAILABLE.matches(r));
      return new Source(
          admin
              .monitor(new MonitorRequest.GetPolicyMargins(), MonitorReply.PolicyMargins.class)
              .policies(),
          anyUnreadable ? RiskView.read(reader, List.of(), List.of()) : null);
    }

    VolumeHealth of(VolumeInfo volume) {
      String path = VolumeFiles.DIRECTORY + "/" + volume.name();
      // Its snapshots have the paths NAME@...
      if (unreadable != null
          && unreadable.files().stream()
              .anyMatch(file -> (file.path() + "@").startsWith(path + "@"))) {
        return new VolumeHealth("unreadable", null);
      }
      if (unreadable != null && !unreadable.complete()) {
        return UNKNOWN;
      }
      return margins.stream()
          .filter(margin -> margin.policy().equals(volume.policy()))
          .map(margin ->
              new VolumeHealth(margin.complete() ? "healthy" : "degraded", margin.spareDisks()))
          .findAny()
          .orElse(UNKNOWN);
    }
  }
}
