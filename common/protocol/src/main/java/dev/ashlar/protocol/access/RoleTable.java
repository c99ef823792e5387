package dev.ashlar.protocol.access;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.ArchiveRequest;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommittedRequest;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.FeatureRequest;
import dev.ashlar.protocol.message.JournalCommand;
import dev.ashlar.protocol.message.JournalRequest;
import dev.ashlar.protocol.message.LossRequest;
import dev.ashlar.protocol.message.ManifestRequest;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.MonitorRequest;
import dev.ashlar.protocol.message.NodeRequest;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixRequest;
import dev.ashlar.protocol.message.RecoveryRequest;
import dev.ashlar.protocol.message.ReplicaRequest;
import dev.ashlar.protocol.message.ScrubRequest;
import dev.ashlar.protocol.message.SecurityRequest;
import dev.ashlar.protocol.message.StaleRequest;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeRequest;
import dev.ashlar.protocol.security.PeerIdentity;
import java.util.HashMap;
import java.util.Map;

/** The privilege that each request and command needs. A type that is not listed is denied. */
public final class RoleTable {
  private static final Map<Class<?>, Privilege> REQUIRED = new HashMap<>();

  static {
    require(
        Privilege.ANY,
        MasterRequest.GetStatus.class,
        MasterRequest.ReportBad.class,
        MonitorRequest.GetMasterAddresses.class,
        FeatureRequest.GetFeatures.class,
        SecurityRequest.GetRevocations.class,
        ChunkRequest.ReadBlock.class,
        ChunkRequest.ReadBlocks.class,
        ChunkRequest.StatBlock.class,
        ChunkRequest.GetServerState.class);
    require(
        Privilege.READ_FILES,
        NodeRequest.Query.class,
        NodeRequest.GetDeleted.class,
        TreeRequest.ListSnapshots.class,
        TreeRequest.ListProtections.class,
        TreeCommand.HoldSnapshotForSend.class,
        TreeRequest.ListSchedules.class,
        TreeRequest.ListCopies.class,
        TreeRequest.ListReplicas.class,
        TreeRequest.ListSiteJobs.class,
        TreeRequest.ListSafetySnapshots.class,
        TreeRequest.GetSlot.class,
        TreeRequest.Compare.class,
        TreeRequest.LocateFiles.class,
        TreeRequest.FindClones.class,
        TreeRequest.GetFrozenAttr.class,
        TreeRequest.GetTreeUsage.class,
        TreeRequest.ListQuotas.class,
        TreeRequest.GetPendingUsage.class,
        TreeRequest.ListFrozenSettings.class,
        MasterRequest.Resolve.class,
        MasterRequest.Lookup.class,
        MasterRequest.GetAttr.class,
        MasterRequest.ReadDir.class,
        MasterRequest.ReadLink.class,
        MasterRequest.GetXattr.class,
        MasterRequest.ListXattrs.class,
        MasterRequest.StatFs.class,
        MasterRequest.GetHealth.class,
        MonitorRequest.GetTrustedTime.class,
        MonitorRequest.GetSsds.class,
        MonitorRequest.GetAbsorptions.class,
        MonitorRequest.GetBacklog.class,
        MonitorRequest.GetPolicyMargins.class,
        MonitorRequest.GetDiagnosis.class,
        MonitorRequest.ReportClient.class,
        SecurityRequest.CheckAccess.class,
        ExtentRequest.OpenExtents.class,
        ExtentRequest.GetExtents.class,
        ExtentRequest.Renew.class,
        ExtentRequest.GetUsage.class,
        ExtentRequest.LeaseVersion.class,
        ExtentRequest.GetLiveRanges.class,
        PosixRequest.AwaitRecalls.class,
        PosixRequest.AwaitLease.class,
        PosixRequest.TestLock.class,
        PosixRequest.ReadChanges.class,
        Command.OpenSession.class,
        Command.CloseSession.class,
        PosixCommand.OpenClientLease.class,
        PosixCommand.OpenClientLeaseWithGrace.class,
        PosixCommand.ResumeClientLease.class,
        PosixCommand.CloseClientLease.class,
        PosixCommand.DropHolds.class);
    require(
        Privilege.WRITE_FILES,
        ChunkRequest.WriteBlock.class,
        ChunkRequest.SealBlock.class,
        ReplicaRequest.AppendJournal.class,
        JournalRequest.ConfirmJournal.class,
        JournalCommand.OpenJournal.class,
        Command.Mkdir.class,
        Command.Create.class,
        Command.Stage.class,
        ExtentCommand.KeepPart.class,
        ExtentCommand.ResumePart.class,
        Command.AcquireLease.class,
        Command.Allocate.class,
        Command.Commit.class,
        CommitFiles.class,
        Command.ReleaseLease.class,
        Command.BreakLease.class,
        Command.Detach.class,
        Command.Guarded.class,
        Command.Truncate.class,
        Command.Unlink.class,
        Command.Rmdir.class,
        Command.Rename.class,
        Command.Symlink.class,
        Command.HardLink.class,
        Command.SetAttr.class,
        Command.SetXattr.class,
        Command.RemoveXattr.class,
        Command.CommitPack.class,
        Command.Mknod.class,
        ExtentCommand.AllocateChunks.class,
        ExtentCommand.StageEdits.class,
        ExtentCommand.CommitExtents.class,
        ExtentCommand.CloneRange.class,
        ExtentCommand.Freeze.class,
        ExtentCommand.UnlinkStoreFiles.class,
        ExtentCommand.Relocate.class,
        ExtentCommand.SetFilePolicy.class,
        TreeCommand.CreateSnapshot.class,
        TreeCommand.CreateLockedSnapshot.class,
        TreeCommand.CreateSafetySnapshot.class,
        TreeCommand.LockSnapshot.class,
        TreeCommand.HoldSnapshot.class,
        TreeCommand.ReleaseSnapshot.class,
        SecurityRequest.CheckLockTerm.class,
        MonitorRequest.ReportJob.class,
        TreeCommand.DeleteSnapshot.class,
        TreeCommand.SetSchedule.class,
        TreeCommand.ConfigureSchedule.class,
        TreeCommand.Overdraw.class,
        TreeCommand.RestoreSchedule.class,
        TreeCommand.Demote.class,
        TreeCommand.Reinstate.class,
        TreeCommand.CreateSnapshotSet.class,
        TreeCommand.PutSiteJob.class,
        TreeCommand.RemoveSiteJob.class,
        PosixCommand.MakeSpecial.class,
        PosixCommand.CreateHeld.class,
        PosixCommand.Delegate.class,
        PosixCommand.ReturnDelegation.class,
        PosixCommand.UrgeRecall.class,
        PosixCommand.CreateUnnamed.class,
        PosixCommand.RenameWithWhiteout.class,
        PosixCommand.HoldFile.class,
        PosixCommand.SetLocks.class,
        ObjectCommand.MoveVersion.class,
        ObjectCommand.SettleRestored.class,
        ObjectCommand.HideVersion.class,
        PosixCommand.CommitSmallFiles.class);
    require(
        Privilege.READ_ALL,
        MasterRequest.GetToken.class,
        LossRequest.ListAccepted.class,
        ObjectRequest.Find.class,
        ObjectRequest.ListObjects.class,
        ObjectRequest.ResolveObject.class,
        ObjectRequest.ListVersions.class,
        ObjectRequest.GetLifecycle.class,
        ObjectRequest.ListLifecycles.class,
        ObjectRequest.ListLockBuckets.class,
        ObjectRequest.GetEncryption.class,
        MasterRequest.ExplainBlocks.class,
        MasterRequest.GetRisk.class,
        MonitorRequest.GetActivity.class,
        MonitorRequest.GetHistory.class,
        MonitorRequest.GetForecasts.class,
        MonitorRequest.ListJobs.class,
        MonitorRequest.GetDiskDetails.class,
        MonitorRequest.ListProcesses.class,
        AlertRequest.ListAcknowledgements.class,
        MasterRequest.GetInventory.class,
        ExtentRequest.ListFileCandidates.class,
        ExtentRequest.ListChunkCandidates.class,
        ExtentRequest.ListFrozenNarrowChunks.class,
        ExtentRequest.ScanContent.class,
        ExtentRequest.InspectChunk.class,
        ScrubRequest.GetProgress.class,
        JournalRequest.ListJournals.class,
        RecoveryRequest.GetState.class,
        RecoveryRequest.GetProtection.class,
        RecoveryRequest.GetArchive.class,
        RecoveryRequest.ListChanges.class,
        ChunkRequest.ListBlocks.class);
    require(
        Privilege.WRITE_ALL,
        ObjectCommand.PutDirectory.class,
        ObjectCommand.Remove.class,
        ObjectCommand.Delete.class,
        ObjectCommand.SetVersioning.class,
        ObjectCommand.SetBucketLock.class,
        ObjectCommand.SetLimitedBucketLock.class,
        TreeCommand.LiftReplicatedQuota.class,
        ObjectCommand.SetRetention.class,
        ObjectCommand.SetLegalHold.class,
        ObjectCommand.SetLifecycle.class,
        ExtentCommand.Transition.class,
        SecurityRequest.CheckLimitedLockTerm.class,
        ObjectRequest.Verify.class,
        ObjectRequest.Authenticate.class);
    require(
        Privilege.REPLICATE,
        ObjectCommand.CreateAccessKey.class,
        ObjectCommand.CreateLimitedKey.class,
        ObjectCommand.RemoveAccessKey.class,
        ObjectRequest.ExportAccessKeys.class,
        TreeCommand.SetReplicatedQuota.class);
    require(
        Privilege.ADMIN,
        ObjectRequest.ListAccessKeys.class,
        ObjectRequest.ListKeyLimits.class,
        MasterRequest.Administer.class,
        FeatureRequest.Upgrade.class,
        MonitorRequest.GetConsole.class,
        AlertRequest.AddTarget.class,
        AlertRequest.ConfigureTarget.class,
        AlertRequest.ListFailures.class,
        AlertRequest.RemoveTarget.class,
        AlertRequest.ListTargets.class,
        AlertRequest.TestTarget.class,
        AlertRequest.Acknowledge.class,
        AlertRequest.NameCluster.class,
        ScrubRequest.Start.class,
        JournalRequest.SalvageJournal.class,
        RecoveryRequest.Accept.class,
        RecoveryRequest.Purge.class,
        RecoveryRequest.AcceptRecovery.class,
        RecoveryRequest.PurgeRecovery.class,
        SecurityRequest.RevokeHost.class,
        TreeCommand.SetQuota.class,
        ManifestRequest.ReadManifest.class,
        ManifestRequest.ReadBackupBlock.class,
        LossRequest.LocateRemains.class,
        LossRequest.AcceptLoss.class,
        LossRequest.NoteOutcome.class,
        ChunkRequest.RepairBlock.class,
        SecurityRequest.ListCredentials.class,
        SecurityRequest.RotateKeys.class,
        SecurityRequest.Revoke.class);
    require(
        Privilege.OBSERVE,
        MonitorRequest.GetProgress.class,
        AlertRequest.ListEvents.class,
        AlertRequest.FindEvents.class,
        RecoveryRequest.ReadBackup.class,
        RecoveryRequest.PinBackup.class,
        RecoveryRequest.KeepBackup.class,
        RecoveryRequest.TestArchive.class,
        RecoveryRequest.GetMasterPosition.class,
        ArchiveRequest.ListArchive.class,
        ArchiveRequest.ReadArchive.class,
        ManifestRequest.WriteManifest.class);
    require(
        Privilege.MASTER,
        ExtentCommand.ReplaceSnapshot.class,
        MasterRequest.Introduce.class,
        MasterRequest.Join.class,
        RecoveryRequest.ReadRestored.class,
        MonitorRequest.AnnounceMaster.class,
        MonitorRequest.RejoinMaster.class,
        MonitorRequest.CallBack.class,
        MonitorRequest.SurveyLinks.class,
        ChunkRequest.CallMaster.class,
        MonitorRequest.CheckIn.class,
        MonitorRequest.ReportVolumes.class,
        ManifestRequest.ReadNotes.class,
        ManifestRequest.WriteNotes.class,
        ArchiveRequest.AppendArchive.class,
        ArchiveRequest.DeleteArchive.class,
        ChunkRequest.FoldJournal.class,
        ReplicaRequest.FenceJournal.class,
        ReplicaRequest.DeleteJournal.class);
    require(
        Privilege.CHUNK_SERVER,
        ChunkRequest.SumBlocks.class,
        MasterRequest.Heartbeat.class,
        MasterRequest.BlockDigests.class,
        MonitorRequest.ReportTraffic.class,
        MonitorRequest.GetEvictionObstacle.class,
        MasterRequest.BlockReport.class,
        ScrubRequest.Locate.class,
        LossRequest.PlanSalvage.class,
        LossRequest.Salvaged.class,
        ScrubRequest.CorrectParity.class);
    require(
        Privilege.SERVER,
        AlertRequest.PollDeliveries.class,
        AlertRequest.GetMasterTold.class,
        ChunkRequest.GetServerTold.class);
  }

  private RoleTable() {}

  private static void require(Privilege privilege, Class<?>... types) {
    for (Class<?> type : types) {
      REQUIRED.put(type, privilege);
    }
  }

  public static Privilege required(Message message) {
    Object operation = unwrap(message);
    return switch (operation) {
      case PosixCommand.HoldFile m when m.wish() == PosixCommand.LeaseWish.NONE ->
          Privilege.READ_FILES;
      case PosixCommand.SetLocks m
          when m.ranges().stream().noneMatch(PosixCommand.LockRange::exclusive) ->
          Privilege.READ_FILES;
      case SecurityRequest.CheckAccess m
          when (m.rights() & SecurityRequest.CheckAccess.WRITE) != 0 ->
          Privilege.WRITE_FILES;
      default -> REQUIRED.getOrDefault(operation.getClass(), Privilege.NONE);
    };
  }

  /** Fails with PERMISSION unless the peer's role allows the message. */
  public static void check(PeerIdentity peer, Message message) throws AshlarException {
    Privilege needed = required(message);
    if (!needed.isGrantedTo(peer)) {
      throw new AshlarException(
          ErrorCode.PERMISSION,
          "Permission denied for "
              + (peer.readOnly() ? "read-only " : "")
              + peer
              + ": "
              + operationName(message)
              + " needs "
              + needed.requirement()
              + "; use other credentials");
    }
  }

  /** The type of the request, or of the command or query that it wraps. */
  public static String operationName(Message message) {
    return unwrap(message).getClass().getSimpleName();
  }

  private static Object unwrap(Message message) {
    return switch (message) {
      case MasterRequest.Submit submit -> submit.command().unguarded();
      case MasterRequest.SubmitForKey forKey -> unwrap(forKey.submit());
      case MasterRequest.SubmitRoutine routine -> unwrap(routine.submit());
      case StaleRequest stale -> stale.query();
      case CommittedRequest committed -> committed.query();
      case NodeRequest.Query wrapper when wrapper.query() != null -> unwrap(wrapper.query());
      default -> message;
    };
  }
}
