package dev.ashlar.master.server;

import dev.ashlar.master.leader.Leader;
import dev.ashlar.master.leader.content.RestrictedContent;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.query.SpaceQueries;
import dev.ashlar.master.query.TreeQueries;
import dev.ashlar.master.query.VolumeQueries;
import dev.ashlar.master.state.access.QueryGuard;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.FeatureRequest;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.JournalRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.MonitorRequest;
import dev.ashlar.protocol.message.SecurityRequest;
import dev.ashlar.protocol.message.TreeRequest;
import dev.ashlar.protocol.message.VolumeRequest;
import java.util.List;

/** Routes the queries of a caller with a uid, path or volume through the permission checks. */
record RestrictedQueries(Metadata metadata, Caller caller) {
  /** Whether the ordinary answer reveals nothing about files, once it is redacted. */
  static boolean isPublic(MasterRequest query) {
    return switch (query) {
      case MasterRequest.StatFs m -> m.inode() == 0;
      case MonitorRequest.GetSsds _,
          MonitorRequest.GetAbsorptions _,
          MonitorRequest.GetBacklog _,
          MonitorRequest.GetPolicyMargins _,
          MonitorRequest.GetDiagnosis _,
          MonitorRequest.GetMasterAddresses _,
          MasterRequest.GetHealth _,
          FeatureRequest.GetFeatures _,
          JournalRequest.ConfirmJournal _,
          SecurityRequest.GetRevocations _ ->
          true;
      default -> false;
    };
  }

  MasterReply answer(MasterRequest query, Leader leader) throws AshlarException {
    RestrictedContent content = leader.contentFor(caller);
    return switch (query) {
      case VolumeRequest m -> metadata.read(t -> new VolumeQueries(t, caller).answer(m));
      case TreeRequest m -> metadata.read(t -> new TreeQueries(t, caller).answer(m));
      case MasterRequest.StatFs m -> {
        SpaceQueries space = new SpaceQueries(metadata.reload(), leader.view());
        yield metadata.read(t -> {
          try {
            var _ = new QueryGuard(t, caller).answer(new MasterRequest.GetAttr(m.inode()));
          } catch (Refusal e) {
            return space.statfs(t, new MasterRequest.StatFs()); // as for a missing inode
          }
          return space.statfs(t, m);
        });
      }
      case ExtentRequest.OpenExtents m -> content.open(m);
      case ExtentRequest.GetExtents m -> content.extents(m);
      case ExtentRequest.GetUsage m -> content.usage(m.inode());
      case ExtentRequest.LeaseVersion m -> {
        var _ = content.usage(m.inode()); // checks the permission
        yield leader.content().versionLeases().grant(m.inode());
      }
      case ExtentRequest.GetLiveRanges m -> content.liveRanges(m);
      default -> metadata.read(t -> new QueryGuard(t, caller).answer(query));
    };
  }

  /** Removes the file names from a reply about the cluster. */
  static Message redact(Message reply) {
    return switch (reply) {
      case MasterReply.StatusReply m -> new MasterReply.StatusReply(redact(m.status()));
      case MasterReply.HealthReply m ->
          new MasterReply.HealthReply(
              new HealthReport(
                  m.report().reasons().stream().map(RestrictedQueries::redact).distinct().toList(),
                  m.report().tolerance()));
      default -> reply;
    };
  }

  private static HealthReason redact(HealthReason reason) {
    return new HealthReason(
        reason.code(),
        reason.severity(),
        "The details are hidden from credentials with a uid, path or volume",
        "Ask an administrator to run 'ashlar health'");
  }

  private static ClusterStatus redact(ClusterStatus s) {
    ClusterStatus.Redundancy r = s.redundancy();
    return new ClusterStatus(
        s.cluster(),
        s.policy(),
        s.answeredBy(),
        s.leader(),
        s.term(),
        s.masters(),
        s.servers(),
        s.disks(),
        s.groups(),
        new ClusterStatus.Redundancy(
            r.chunks(),
            r.whole(),
            r.degraded(),
            r.critical(),
            r.lost(),
            r.missingBlocks(),
            List.of(),
            r.away()),
        s.rebuild(),
        s.files(),
        s.directories(),
        s.dataBytes());
  }
}
