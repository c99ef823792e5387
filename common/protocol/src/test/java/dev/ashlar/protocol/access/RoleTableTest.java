package dev.ashlar.protocol.access;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.MonitorRequest;
import dev.ashlar.protocol.message.NodeRequest;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.Privilege;
import dev.ashlar.protocol.message.SecurityRequest;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.testing.RandomRecords;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** Walks every message and command against every kind of identity. */
class RoleTableTest {
  private static final PeerIdentity HOST = PeerIdentity.of("host", IdentityRole.CLIENT);

  // Each list states all that an identity may send, independently of the table.
  private static final String ANY =
      "GetStatus GetFeatures GetRevocations ReportBad ReadBlock ReadBlocks StatBlock GetServerState "
          + "GetMasterAddresses ";
  private static final String READ =
      ANY
          + """
          Resolve Lookup GetAttr ReadDir ReadLink GetXattr ListXattrs StatFs GetHealth GetTrustedTime GetSsds OpenExtents
          GetAbsorptions GetBacklog GetDiagnosis GetPolicyMargins
          GetExtents Renew GetUsage GetLiveRanges AwaitRecalls AwaitLease TestLock ReadChanges
          StaleResolve StaleLookup StaleGetAttr StaleReadDir StaleReadLink OpenSession CloseSession
          OpenClientLease CloseClientLease DropHolds HoldFile SetLocks CheckAccess
          LookupExceptOwn CommittedGetAttr CommittedReadDir ReadDirExceptOwn Query GetDeleted
          OpenClientLeaseWithGrace ResumeClientLease ListProtections HoldSnapshotForSend FindClones
          ListSnapshots ListSchedules Compare LocateFiles GetFrozenAttr GetTreeUsage ListQuotas
          GetPendingUsage ListFrozenSettings LeaseVersion ReportClient ListCopies ListReplicas ListSiteJobs
          ListSafetySnapshots GetSlot
          GetVolume ListVolumes ListVolumeSnapshots ListAttachments FindStoreFiles CheckGrants
          Attach UpdateAttachment RequestGrants
          """;
  private static final String WRITE =
      """
      WriteBlock SealBlock Mkdir Create Stage AcquireLease Allocate Commit ReleaseLease Truncate
      Unlink Rmdir Rename Symlink HardLink SetAttr SetXattr RemoveXattr CommitPack Mknod
      AllocateChunks StageEdits KeepPart ResumePart CommitExtents CommitFiles CloneRange Relocate SetFilePolicy MakeSpecial
      Freeze UnlinkStoreFiles BreakLease Detach CreateHeld CommitSmallFiles OpenJournal ConfirmJournal AppendJournal
      CreateSafetySnapshot
      CreateLockedSnapshot LockSnapshot HoldSnapshot ReleaseSnapshot CheckLockTerm ReportJob
      Delegate ReturnDelegation UrgeRecall CreateUnnamed RenameWithWhiteout
      CreateSnapshot DeleteSnapshot SetSchedule ConfigureSchedule Overdraw RestoreSchedule MoveVersion Demote Reinstate
      CreateSnapshotSet PutSiteJob RemoveSiteJob SettleRestored HideVersion
      CreateVolume CloneVolume CreateDraft SaveTransfer PublishDraft RollBackVolume RenameVolume RemoveVolume
      ConfigureVolume NoteSharing LeaseVolume FenceVolume Unfence RecallMappings AbandonAttachment
      """;
  private static final String SCAN =
      """
      ListAccepted
      GetToken ExplainBlocks GetRisk
      GetInventory ListFileCandidates ListChunkCandidates ScanContent InspectChunk GetProgress
      GetState ListBlocks GetActivity ListJobs ListJournals GetProtection GetArchive ListChanges ListFrozenNarrowChunks Find ListObjects
      ResolveObject ListVersions GetLifecycle ListLifecycles GetEncryption GetDiskDetails
      GetHistory GetForecasts ListProcesses ListAcknowledgements ListLockBuckets ListStores
      """;

  private static final String OBJECTS =
      "CheckLimitedLockTerm PutDirectory Remove Verify Authenticate Delete SetVersioning SetBucketLock "
          + "SetLimitedBucketLock LiftReplicatedQuota SetRetention SetLegalHold SetLifecycle Transition "
          + "AddCopiedFile ";
  private static final String REPLICATE =
      "CreateAccessKey CreateLimitedKey RemoveAccessKey ExportAccessKeys SetReplicatedQuota "
          + "ListAccessKeys ListKeyLimits ";
  private static final String BACKUP =
      " ReadBackup PinBackup TestArchive ListArchive ReadArchive GetMasterPosition";

  @Test
  void clients() {
    assertAllows(HOST, READ + WRITE + SCAN + OBJECTS);
    assertAllows(HOST.withReadOnly(true), READ + SCAN);
    for (PeerIdentity limited :
        List.of(HOST.withUser(7, 7), HOST.withPath("/a"), HOST.withVolume("v"))) {
      assertAllows(limited, READ + WRITE);
      assertAllows(limited.withReadOnly(true), READ);
    }
  }

  @Test
  void jobsOfOtherSites() {
    assertAllows(
        PeerIdentity.of("site1", IdentityRole.REPLICATION),
        READ + WRITE + SCAN + OBJECTS + REPLICATE);
  }

  @Test
  void admins() {
    assertAllows(
        PeerIdentity.of("a", IdentityRole.ADMIN),
        READ
            + WRITE
            + SCAN
            + OBJECTS
            + REPLICATE
            + "LocateRemains AcceptLoss NoteOutcome RepairBlock AcceptRecovery PurgeRecovery "
            + "RevokeHost "
            + "ChangeServer ChangeDisk SetDefaultPolicy WriteSnapshot TransferLeadership AddMaster"
            + " RemoveMaster ReplaceMaster Upgrade Start Accept Purge Revoke RotateKeys SalvageJournal GetConsole"
            + " ListCredentials SetQuota ReadManifest ReadBackupBlock"
            + " GetProgressOfMaster"
            + " AddTarget RemoveTarget ListTargets TestTarget Acknowledge NameCluster"
            + " FindEvents ConfigureTarget ListFailures"
            + BACKUP);
  }

  @Test
  void servers() {
    assertAllows(
        PeerIdentity.of("m", IdentityRole.MASTER),
        READ
            + WRITE
            + SCAN
            + OBJECTS
            + "ReplaceSnapshot Introduce Join CheckIn ReportVolumes AppendArchive DeleteArchive ReadNotes FenceJournal DeleteJournal"
            + " FoldJournal FindEvents PollDeliveries AnnounceMaster GetMasterTold GetServerTold"
            + " ReadRestored RejoinMaster GetProgressOfMaster CallBack SurveyLinks CallMaster"
            + " CreateStore LeaseStoreFile AddLane FreezeLog RemoveStoreFile RemoveStore AnnounceBase ConfirmBase"
            + " SetPressure PutGrants AdoptStore AdoptVolume DropSuspendedRows"
            + BACKUP);
    assertAllows(
        PeerIdentity.of("s", IdentityRole.CHUNK_SERVER),
        ANY
            + "PlanSalvage Salvaged "
            + "Heartbeat BlockDigests BlockReport Locate CorrectParity ReportTraffic PollDeliveries"
            + " GetMasterTold GetServerTold GetEvictionObstacle SumBlocks");
  }

  @Test
  void everyRequestIsListedAndNoReplyIs() {
    for (Message m : samples()) {
      assertEquals(
          m instanceof MasterRequest || m instanceof ChunkRequest,
          RoleTable.required(m) != Privilege.NONE,
          name(m));
    }
  }

  @Test
  void leasesAndExclusiveLocksCountAsWriting() {
    for (Command command :
        List.of(
            new PosixCommand.HoldFile(
                new PosixCommand.Hold(1, 1), 2, PosixCommand.LeaseWish.IF_FREE, 0, new long[0]),
            new PosixCommand.SetLocks(
                1,
                new PosixCommand.LockKey(2, true, 0),
                0,
                List.of(new PosixCommand.LockRange(0, 1, true))))) {
      assertEquals(
          Privilege.WRITE_FILES, RoleTable.required(new MasterRequest.Submit(1, 1, 1, command)));
    }
  }

  @Test
  void commandForAKeyNeedsItsOwnPrivilege() {
    var submit = new MasterRequest.Submit(1, 1, 1, new ObjectCommand.RemoveAccessKey("id"));
    assertEquals(
        Privilege.REPLICATE,
        RoleTable.required(submit.forS3(new MasterRequest.S3Origin("k", "b"))));
    assertEquals(Privilege.REPLICATE, RoleTable.required(submit.asRoutine()));
  }

  private static void assertAllows(PeerIdentity peer, String expected) {
    Set<String> allowed = new TreeSet<>();
    for (Message message : samples()) {
      try {
        RoleTable.check(peer, message);
        allowed.add(name(message));
      } catch (AshlarException e) {
        assertEquals(ErrorCode.PERMISSION, e.code());
      }
    }
    assertEquals(new TreeSet<>(List.of(expected.strip().split("\\s+"))), allowed, peer.toString());
  }

  private static String name(Message m) {
    if (m instanceof MonitorRequest.GetProgress) {
      return "GetProgressOfMaster"; // the scrub has a request of the same name
    }
    return (m instanceof MasterRequest.Submit s ? s.command().unguarded() : m)
        .getClass()
        .getSimpleName();
  }

  private static List<Message> samples() {
    RandomRecords random = new RandomRecords(22);
    List<Message> samples = new ArrayList<>();
    RandomRecords.members(Message.class)
        .forEach(type -> samples.add((Message) random.record(type)));
    // A query needs the privilege of the request that it wraps.
    samples.replaceAll(
        m -> m instanceof NodeRequest.Query ? new NodeRequest.Query(1, List.of(), null) : m);
    samples.add(new SecurityRequest.CheckAccess(1, SecurityRequest.CheckAccess.READ));
    for (int i = 0; i < 30; i++) { // the privilege of some commands depends on their fields
      RandomRecords.members(Command.class)
          .forEach(type ->
              samples.add(new MasterRequest.Submit(1, 1, 1, (Command) random.record(type))));
    }
    // A guarded command needs the privilege of the one that it wraps, which is never guarded
    // itself.
    samples.removeIf(m -> name(m).equals("Guarded"));
    return samples;
  }
}
