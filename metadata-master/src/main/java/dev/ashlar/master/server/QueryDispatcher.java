package dev.ashlar.master.server;

import dev.ashlar.master.leader.JobService;
import dev.ashlar.master.leader.Leader;
import dev.ashlar.master.query.ObjectQueries;
import dev.ashlar.master.query.SpaceQueries;
import dev.ashlar.master.query.TreeQueries;
import dev.ashlar.master.query.VolumeQueries;
import dev.ashlar.master.state.access.QueryGuard;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.lookup.NamespaceQueries;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.JournalRequest;
import dev.ashlar.protocol.message.LossRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.MonitorRequest;
import dev.ashlar.protocol.message.NodeRequest;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.protocol.message.RecoveryRequest;
import dev.ashlar.protocol.message.ScrubRequest;
import dev.ashlar.protocol.message.StaleRequest;
import dev.ashlar.protocol.message.TreeRequest;
import dev.ashlar.protocol.message.VolumeRequest;
import org.jspecify.annotations.Nullable;

/**
 * Passes each query to the service that answers it. {@link MasterRequestHandler} has authorized it
 * and chosen the thread.
 */
record QueryDispatcher(IdentityService identities) {

  Message answer(MasterRequest request, MasterNode node, Leader leader) throws AshlarException {
    return switch (request) {
      case JournalRequest j -> leader.journals().answer(j);
      case MasterRequest.GetHealth _ -> new MasterReply.HealthReply(leader.health().report());
      case MonitorRequest.GetActivity _ -> leader.history().activity();
      case MonitorRequest.GetHistory m -> leader.history().history(m.period());
      case MonitorRequest.GetForecasts _ -> leader.history().forecasts();
      case MonitorRequest.GetEvictionObstacle m ->
          new MasterReply.Text(leader.risks().evictionObstacle(m.server()));
      case MonitorRequest.GetDiskDetails _ -> leader.ledger().details();
      case MonitorRequest.ListProcesses _ -> leader.processes().list();
      case AlertRequest m -> leader.alerts().answer(m);
      case MonitorRequest.CheckIn worker -> new JobService(node.metadata(), leader).checkIn(worker);
      case MonitorRequest.ListJobs _ -> new JobService(node.metadata(), leader).list();
      case MasterRequest.GetRisk risk -> new MasterReply.RiskReply(leader.risks().risk(risk));
      case MasterRequest.BlockDigests d -> leader.reports().compare(d);

      case MasterRequest.ExplainBlocks m -> leader.reports().explain(m);
      case MasterRequest.Join j ->
          identities.answer(new MasterRequest.Introduce(j.name(), j.incarnation()), node);
      case RecoveryRequest.GetState _ -> leader.rollback().state();
      case RecoveryRequest.Accept _, RecoveryRequest.AcceptRecovery _ -> {
        if (request instanceof RecoveryRequest.AcceptRecovery accept) {
          leader.rollback().state().requireRecoveryOf(accept.seen());
        }
        var _ = leader.laterChanges().changes(); // nothing may be deleted before the locks are back
        String warning = leader.rollback().held() ? leader.laterChanges().warning() : "";
        yield new MasterReply.Text(leader.rollback().accept() + warning);
      }
      case RecoveryRequest.Purge p -> new MasterReply.Text(leader.rollback().purge(p.force()));
      case RecoveryRequest.PurgeRecovery p -> {
        leader.rollback().state().requireRecoveryOf(p.seen());
        yield new MasterReply.Text(leader.rollback().purge(p.force()));
      }
      case RecoveryRequest.ReadBackup b -> leader.backups().read(b, node.backups());
      case RecoveryRequest.PinBackup b -> leader.backups().pin(b);
      case RecoveryRequest.ListChanges _ -> leader.laterChanges().changes();
      case RecoveryRequest.GetArchive _ -> leader.archive().status();
      case RecoveryRequest.TestArchive _ -> {
        leader.archive().requestTest();
        yield leader.archive().status();
      }
      case RecoveryRequest.GetProtection _ -> leader.backups().protection();
      case VolumeRequest m -> node.metadata().read(t -> new VolumeQueries(t, null).answer(m));
      case TreeRequest tree -> node.metadata().read(t -> new TreeQueries(t, null).answer(tree));
      case ObjectRequest.Find m -> find(m, null, leader).found();
      case ObjectRequest.ResolveObject m -> find(m.find(), m.version(), leader);
      case ObjectRequest.GetEncryption _ ->
          new ObjectReply.Encryption(leader.storage().allEncrypted());
      case ObjectRequest m -> node.metadata().read(t -> new ObjectQueries(t).answer(m));
      case LossRequest m -> leader.losses().answer(m, leader.tokens());
      case ScrubRequest.CorrectParity c ->
          node.metadata().proposeAndWait(new ContentLogCommand.CorrectParity(c));
      case ScrubRequest s ->
          node.metadata().read(t -> leader.scrubs().answer(s, t, leader.tokens()));

      case MasterRequest.GetInventory _ ->
          new MasterReply.InventoryReply(leader.lifecycle().inventory(leader.status()));
      case MasterRequest.StatFs m -> {
        SpaceQueries space = new SpaceQueries(node.metadata().reload(), leader.view());
        yield node.metadata().read(t -> space.statfs(t, m));
      }
      case MonitorRequest.GetAbsorptions m -> leader.risks().absorptions(m.disks());
      case MonitorRequest.GetDiagnosis _ -> leader.health().diagnosis();
      case MonitorRequest.GetPolicyMargins _ -> leader.risks().policyMargins();
      case MonitorRequest.GetBacklog _ -> new JobService(node.metadata(), leader).backlog();
      case MonitorRequest.GetSsds _ ->
          new SpaceQueries(node.metadata().reload(), leader.view()).ssds();
      case MasterRequest.Content c ->
          leader
              .content()
              .answer(c, leader.view(), leader.tokens(), node.administration()::supportedLevel);
      default -> node.metadata().read(t -> query(request, t));
    };
  }

  private static MasterReply query(MasterRequest request, Tables t) throws AshlarException {
    NamespaceQueries q = new NamespaceQueries(t);
    return switch (request) {
      case NodeRequest.GetDeleted m -> new MasterReply.AttrReply(q.deletedAttr(m.inode()));
      case MasterRequest.GetXattr m -> new MasterReply.Bytes(q.xattr(m.inode(), m.name()));
      case MasterRequest.ListXattrs m -> new MasterReply.Names(q.xattrs(m.inode()));

      default -> nameQuery(request, q);
    };
  }

  static MasterReply staleQuery(StaleRequest request, Tables t, @Nullable Caller restricted)
      throws AshlarException {
    NamespaceQueries q = new NamespaceQueries(t);
    if (t.inode(Attr.ROOT) == null) {
      throw new AshlarException(ErrorCode.UNAVAILABLE, "This master has no metadata yet");
    }
    return restricted == null
        ? nameQuery(request.query(), q)
        : new QueryGuard(t, restricted).answer(request.query());
  }

  /** Answers the queries about names and attributes, which may read stale state. */
  private static MasterReply nameQuery(MasterRequest request, NamespaceQueries q)
      throws AshlarException {
    return switch (request) {
      case MasterRequest.Resolve m -> q.resolve(m.path(), m.followLast());
      case MasterRequest.Lookup m -> new MasterReply.AttrReply(q.lookup(m.parent(), m.name()));
      case MasterRequest.GetAttr m -> new MasterReply.AttrReply(q.attr(m.inode()));
      case MasterRequest.ReadDir m -> q.readDir(m.inode(), m.after(), m.limit());
      case MasterRequest.ReadLink m -> new MasterReply.Text(q.readLink(m.inode()));
      default ->
          throw new AshlarException(
              ErrorCode.INVALID, "A master does not answer " + request.getClass().getSimpleName());
    };
  }

  private static ObjectReply.ResolvedObject find(
      ObjectRequest.Find m, @Nullable String version, Leader leader) throws AshlarException {
    long maxLockMs = leader.locks().maxTermMs();
    return leader
        .content()
        .open(
            m, t -> new ObjectQueries(t).find(m, version, maxLockMs), leader::view, leader::tokens);
  }
}
