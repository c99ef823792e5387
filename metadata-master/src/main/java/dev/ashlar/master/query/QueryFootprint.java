package dev.ashlar.master.query;

import dev.ashlar.protocol.message.CommittedRequest;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.FeatureRequest;
import dev.ashlar.protocol.message.JournalRequest;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.NodeRequest;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.protocol.message.TreeRequest;
import dev.ashlar.protocol.message.VolumeRequest;
import java.util.function.Consumer;

/**
 * Declares what a query reads, for delegation recalls and access checks. The switch has no default,
 * so a new query about files does not compile until it is declared here.
 *
 * @param delegations names the inodes whose delegations must be recalled first
 */
public record QueryFootprint(Consumer<QueryTargets> delegations, Content content) {
  private static final QueryFootprint NONE = recalls(_ -> {});

  /** The content whose location the answer can reveal. */
  public sealed interface Content {
    /**
     * BackupGuard need not check the query. It reveals no data locations, or reaches files only by
     * name (backups have none), or is a scan whose reply BackupGuard filters.
     */
    record Named() implements Content {}

    record File(long inode, long version) implements Content {}

    record Chunk(long group, long chunk, boolean forCompaction) implements Content {}
  }

  public static QueryFootprint of(MasterRequest query) {
    return switch (query) {
      case CommittedRequest m -> of(m.query());
      case MasterRequest.Lookup m -> recalls(targets -> targets.entry(m.parent(), m.name()));
      case MasterRequest.ReadDir m -> recalls(targets -> targets.entries(m));
      case MasterRequest.Resolve m -> recalls(targets -> targets.path(m.path(), m.followLast()));
      case ExtentRequest.OpenExtents m ->
          recalls(targets -> targets.path(m.path(), m.followLast()));
      case MasterRequest.GetAttr m -> recalls(targets -> targets.inode(m.inode()));
      case MasterRequest.ReadLink m -> recalls(targets -> targets.inode(m.inode()));
      case MasterRequest.GetXattr m -> recalls(targets -> targets.inode(m.inode()));
      case MasterRequest.ListXattrs m -> recalls(targets -> targets.inode(m.inode()));
      case ObjectRequest.Find m -> recalls(targets -> targets.key(m));
      case ObjectRequest.ListObjects m -> recalls(targets -> targets.objects(m));
      case ObjectRequest.ResolveObject m -> of(m.find());
      case ObjectRequest.ListVersions m -> recalls(targets -> targets.versions(m.range()));
      case TreeRequest.GetTreeUsage m ->
          m.recall() ? recalls(targets -> targets.tree(m.directory())) : NONE;
      case TreeRequest.Compare m -> recalls(targets -> targets.tree(Math.min(m.from(), m.to())));
      case ExtentRequest.GetExtents m -> file(m.inode(), m.version(), m.client());
      case ExtentRequest.InspectChunk m ->
          new QueryFootprint(NONE.delegations, new Content.Chunk(m.group(), m.chunk(), false));
      case ExtentRequest.GetLiveRanges m ->
          new QueryFootprint(NONE.delegations, new Content.Chunk(m.group(), m.chunk(), true));
      // These read only committed state, so they recall no delegations. For NodeRequest.Query,
      // FileQueries unwraps the inner query and uses that query's footprint.
      case ExtentRequest.GetUsage _,
          ExtentRequest.LeaseVersion _,
          ExtentRequest.ScanContent _,
          ExtentRequest.ListFileCandidates _,
          ExtentRequest.ListChunkCandidates _,
          ExtentRequest.ListFrozenNarrowChunks _,
          TreeRequest.ListSnapshots _,
          TreeRequest.ListProtections _,
          TreeRequest.ListSchedules _,
          TreeRequest.ListQuotas _,
          TreeRequest.GetPendingUsage _,
          TreeRequest.ListFrozenSettings _,
          TreeRequest.LocateFiles _,
          TreeRequest.FindClones _,
          TreeRequest.GetFrozenAttr _,
          NodeRequest.Query _,
          NodeRequest.GetDeleted _,
          VolumeRequest _,
          MasterRequest.Posix _ ->
          NONE;
      // These are not about files.
      case MasterRequest.Submit _,
          MasterRequest.StatFs _,
          MasterRequest.GetInventory _,
          MasterRequest.GetStatus _,
          MasterRequest.GetHealth _,
          MasterRequest.GetRisk _,
          MasterRequest.ReportBad _,
          MasterRequest.GetToken _,
          MasterRequest.Admin _,
          MasterRequest.Introduce _,
          MasterRequest.Join _,
          MasterRequest.ExplainBlocks _,
          MasterRequest.Heartbeat _,
          MasterRequest.BlockDigests _,
          MasterRequest.BlockReport _,
          MasterRequest.Security _,
          MasterRequest.Scrub _,
          MasterRequest.Loss _,
          MasterRequest.Monitor _,
          MasterRequest.Recovery _,
          ExtentRequest.Renew _,
          ObjectRequest.ListAccessKeys _,
          ObjectRequest.Verify _,
          ObjectRequest.Authenticate _,
          ObjectRequest.ListKeyLimits _,
          ObjectRequest.ExportAccessKeys _,
          ObjectRequest.GetLifecycle _,
          ObjectRequest.ListLifecycles _,
          ObjectRequest.ListLockBuckets _,
          TreeRequest.ListCopies _,
          TreeRequest.ListReplicas _,
          TreeRequest.ListSiteJobs _,
          TreeRequest.ListSafetySnapshots _,
          TreeRequest.GetSlot _,
          ObjectRequest.GetEncryption _,
          FeatureRequest _,
          JournalRequest _ ->
          NONE;
    };
  }

  private static QueryFootprint recalls(Consumer<QueryTargets> delegations) {
    return new QueryFootprint(delegations, new Content.Named());
  }

  /** Only readers recall delegations. The compactor has no client id and reads committed state. */
  private static QueryFootprint file(long inode, long version, long client) {
    boolean recall = client != 0 && version == ExtentCommand.LATEST;
    return new QueryFootprint(
        recall ? targets -> targets.inode(inode) : NONE.delegations,
        new Content.File(inode, version));
  }
}
