package dev.ashlar.master.query;

import dev.ashlar.master.state.access.Permissions;
import dev.ashlar.master.state.protection.ReplicaStates;
import dev.ashlar.master.state.protection.SiteJobTable;
import dev.ashlar.master.state.quota.QuotaTable;
import dev.ashlar.master.state.quota.QuotaUse;
import dev.ashlar.master.state.quota.Upload;
import dev.ashlar.master.state.snapshot.FrozenSettings;
import dev.ashlar.master.state.snapshot.SafetySnapshots;
import dev.ashlar.master.state.snapshot.Schedules;
import dev.ashlar.master.state.snapshot.SnapshotCommands;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.LockClock;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.ReplicaRow;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.Subtree;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.names.ClusterDirectories;
import dev.ashlar.protocol.internal.names.Retention;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeRequest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Answers the queries about directory trees over one read transaction: their snapshots and snapshot
 * schedules, differences, quotas, usage and roles in replication.
 */
public final class TreeQueries {
  /** A page ends once its paths are this long. */
  static final int PAGE_CHARACTERS = 128 << 10;

  private final Tables t;
  private final @Nullable Permissions permissions;

  /**
   * @param restricted the sender, if it has a uid, path or volume
   */
  public TreeQueries(Tables t, @Nullable Caller restricted) {
    this.t = t;
    permissions = restricted == null ? null : new Permissions(t, restricted);
  }

  public MasterReply answer(TreeRequest request) {
    return switch (request) {
      case TreeRequest.ListSnapshots m -> snapshots(m);
      case TreeRequest.ListSafetySnapshots m -> safetySnapshots(m.directory(), m.after());
      case TreeRequest.GetSlot m -> {
        SnapshotRow owner = SnapshotRow.bySlot(t, m.slot());
        yield new TreeReply.Slot(owner == null ? 0 : owner.id(), t.cluster().nextEpoch());
      }
      case TreeRequest.ListProtections m -> protections(m);
      case TreeRequest.ListCopies _ -> // limited credentials must not learn the paths of others
          permissions == null ? ReplicaStates.copies(t) : new TreeReply.Copies(List.of());
      case TreeRequest.ListSiteJobs _ -> new TreeReply.SiteJobs(siteJobs());
      case TreeRequest.ListReplicas m -> new TreeReply.Replicas(replicas(m));
      case TreeRequest.ListSchedules _ -> schedules();
      case TreeRequest.Compare m -> {
        requireWholeTree(m.from());
        requireWholeTree(m.to());
        TreeReply.Differences page = new TreeComparison(t, m).page();
        yield new TreeReply.Differences(
            page.differences().stream()
                .filter(d -> maySee(d.oldPath() + "/" + d.name()) && maySee(d.newPath()))
                .toList(),
            page.next());
      }
      case TreeRequest.LocateFiles m -> locate(m);
      case TreeRequest.FindClones m -> {
        requireWholeTree(m.to());
        if (m.from() != 0) {
          requireWholeTree(m.from());
        }
        yield new CloneSearch(t, m).page();
      }
      case TreeRequest.GetFrozenAttr m -> new MasterReply.AttrReply(frozenAttr(visible(m.inode())));
      case TreeRequest.GetTreeUsage m -> usage(m.directory());
      case TreeRequest.ListQuotas m -> quotas(m.after());
      case TreeRequest.GetPendingUsage m ->
          new TreeReply.PendingPage(
              Arrays.stream(m.directories())
                  .limit(TreeRequest.PAGE)
                  .mapToObj(directory ->
                      t.inode(directory) != null && mayRead(directory)
                          ? QuotaUse.of(t, directory).pending()
                          : TreeReply.PendingUsage.NONE)
                  .toList());
      case TreeRequest.ListFrozenSettings m -> {
        requireWholeTree(m.directory());
        yield FrozenSettings.page(
            TreeComparison.subtree(t, m.directory()), m.after(), PAGE_CHARACTERS);
      }
    };
  }

  private InodeRow visible(long inode) {
    return permissions == null ? Inodes.existing(t, inode) : permissions.visible(inode);
  }

  private boolean mayRead(long directory) {
    try {
      return permissions == null || permissions.mayRead(directory);
    } catch (Refusal tooDeep) {
      return false; // another tenant's directory must not fail the listing
    }
  }

  /** Whether the sender may see a path. Unfinished uploads are hidden from restricted callers. */
  private boolean maySee(String path) {
    return permissions == null || !ClusterDirectories.isUpload(path);
  }

  private void requireWholeTree(long directory) {
    if (permissions != null) {
      permissions.requireWholeTree(directory);
    }
  }

  private TreeReply.SafetySnapshots safetySnapshots(long directory, long after) {
    if (directory != 0) {
      var _ = visible(directory);
    }
    List<TreeReply.SafetySnapshot> shown = new ArrayList<>();
    long characters = 0;
    for (SafetySnapshots.Row row :
        directory == 0 ? SafetySnapshots.all(t) : SafetySnapshots.of(t, directory)) {
      SnapshotRow snapshot = SafetySnapshots.snapshot(t, row);
      if (row.id() > after
          && mayRead(
              t.inode(snapshot.directory()) == null ? snapshot.root() : snapshot.directory())) {
        shown.add(
            new TreeReply.SafetySnapshot(SnapshotCommands.describe(t, snapshot), row.expiresMs()));
        characters += shown.getLast().snapshot().path().length();
      }
      if (characters > PAGE_CHARACTERS) {
        return new TreeReply.SafetySnapshots(shown, row.id());
      }
    }
    return new TreeReply.SafetySnapshots(shown, 0);
  }

  private TreeReply.SnapshotPage snapshots(TreeRequest.ListSnapshots m) {
    long before = m.before() <= 0 ? Long.MAX_VALUE : m.before();
    if (m.directory() != 0) {
      var _ = visible(m.directory());
    }
    List<SnapshotRow> rows =
        m.directory() == 0
            ? SnapshotRow.before(t, before, TreeRequest.PAGE)
            : SnapshotRow.idsOf(t, m.directory()).stream()
                .filter(id -> id < before)
                .map(id -> Objects.requireNonNull(SnapshotRow.byId(t, id)))
                .toList();
    List<TreeReply.Snapshot> shown = new ArrayList<>();
    long characters = 0;
    for (SnapshotRow row : rows) {
      if (mayRead(row.directory()) && !SafetySnapshots.includes(t, row)) {
        shown.add(SnapshotCommands.describe(t, row));
        characters += shown.getLast().path().length();
      }
      if (characters > PAGE_CHARACTERS) {
        return new TreeReply.SnapshotPage(shown, row.id());
      }
    }
    return new TreeReply.SnapshotPage(
        shown, rows.size() < TreeRequest.PAGE ? 0 : rows.getLast().id());
  }

  private TreeReply.ProtectionPage protections(TreeRequest.ListProtections m) {
    Table table = Table.SNAPSHOT_PROTECTIONS;
    byte[] prefix = m.directory() == 0 ? table.key() : table.key(m.directory(), m.prefix());
    if (Math.max(prefix.length, m.cursor().length) > Keys.MAX_NAME_BYTES + table.key(0, 0).length) {
      throw new Refusal(ErrorCode.INVALID, "The prefix or cursor is longer than any name");
    }
    int limit = TreeRequest.PAGE / 20;
    byte[] from = Arrays.compareUnsigned(m.cursor(), prefix) > 0 ? m.cursor() : prefix;
    List<Found<ProtectionRow>> rows = t.page(ProtectionRow.class, prefix, from, limit);
    LockClock clock = LockClock.of(t);
    List<TreeReply.Protection> shown = new ArrayList<>();
    for (Found<ProtectionRow> found : rows) {
      ProtectionRow.Target target = ProtectionRow.Target.of(found.key());
      if (mayRead(
          target.isOfVolume()
              ? Inodes.entry(t, target.directory(), target.name()).inode()
              : target.directory())) {
        shown.add(found.row().describe(target, clock));
      }
    }
    return new TreeReply.ProtectionPage(
        shown, rows.size() < limit ? new byte[0] : Keys.next(rows.getLast().key()));
  }

  private TreeReply.Schedules schedules() {
    List<TreeReply.Schedule> shown = new ArrayList<>();
    long characters = 0;
    List<TreeCommand.ConfigureSchedule> readable =
        Schedules.all(t).stream().filter(s -> mayRead(s.directory())).toList();
    for (TreeCommand.ConfigureSchedule s : readable) {
      String path = Inodes.path(t, s.directory());
      characters += path.length();
      shown.add(
          new TreeReply.Schedule(
              s.directory(),
              characters > 2 * PAGE_CHARACTERS ? shorten(path) : path,
              s.volume(),
              s.everyMs(),
              s.keep() + Retention.parse(s.retain()).maxKept()));
    }
    return new TreeReply.Schedules(shown, readable);
  }

  /** All schedules are listed in one message, which long paths must not overflow. */
  private static String shorten(String path) {
    int[] all = path.codePoints().toArray();
    return all.length <= 150
        ? path
        : new String(all, 0, 100) + "..." + new String(all, all.length - 47, 47);
  }

  private TreeReply.Locations locate(TreeRequest.LocateFiles m) {
    boolean onlyTop =
        Arrays.stream(m.inodes())
            .allMatch(id -> SnapshotIds.inode(id) == SnapshotIds.inode(m.directory()));
    if (!onlyTop || m.inodes().length == 0 || !mayRead(m.directory())) {
      requireWholeTree(m.directory());
    }
    Subtree tree = TreeComparison.subtree(t, m.directory());
    List<TreeReply.Located> found = new ArrayList<>();
    int examined = 0;
    for (long characters = 0;
        examined < Math.min(m.inodes().length, TreeRequest.PAGE) && characters <= PAGE_CHARACTERS;
        examined++) {
      long inode = SnapshotIds.inode(m.inodes()[examined]);
      String path = tree.path(inode);
      if (path != null && maySee(path)) {
        found.add(new TreeReply.Located(path, tree.attr(inode)));
        characters += path.length();
      }
    }
    return new TreeReply.Locations(found, examined);
  }

  private Attr frozenAttr(InodeRow file) {
    long newest = 0;
    for (InodeRow at = t.inode(file.parent()); at != null; at = t.inode(at.parent())) {
      newest =
          Math.max(newest, SnapshotRow.idsOf(t, at.attr().inode()).stream().findFirst().orElse(0L));
    }
    SnapshotRow snapshot = SnapshotRow.byId(t, newest);
    if (snapshot == null) {
      throw new Refusal(ErrorCode.NOT_FOUND, "inode " + file.attr().inode() + " is in no snapshot");
    }
    return Inodes.existing(
            t, SnapshotIds.of(snapshot.slot(), SnapshotIds.inode(file.attr().inode())))
        .attr();
  }

  /** Returns usage and quotas. Totals need the right to read the whole tree, which they reveal. */
  private TreeReply.TreeUsage usage(long inode) {
    InodeRow row = visible(inode);
    long directory = row.attr().isDirectory() ? inode : row.parent();
    boolean known =
        directory == inode
            && !SnapshotIds.isFrozen(directory)
            && (permissions == null || permissions.mayReadWholeTree(directory));
    return new TreeReply.TreeUsage(
        known ? UsageLedger.of(t, directory).totals() : null,
        QuotaTable.above(t, Upload.limitedLike(t, directory)).entrySet().stream()
            .map(quota -> describe(quota.getKey(), quota.getValue()))
            .toList());
  }

  private TreeReply.QuotaPage quotas(long after) {
    int limit = TreeRequest.PAGE / 10;
    List<Found<QuotaTable.Row>> rows =
        t.page(
            QuotaTable.Row.class,
            Table.QUOTAS.key(),
            Table.QUOTAS.key(Math.max(0, after) + 1),
            limit);
    return new TreeReply.QuotaPage(
        rows.stream()
            .filter(found -> mayRead(Keys.number(found.key(), 0)))
            .map(found -> describe(Keys.number(found.key(), 0), found.row()))
            .toList(),
        rows.size() < limit ? 0 : Keys.number(rows.getLast().key(), 0));
  }

  private TreeReply.Quota describe(long directory, QuotaTable.Row quota) {
    return new TreeReply.Quota(
        directory,
        Inodes.path(t, directory),
        quota.maxBytes(),
        quota.maxFiles(),
        QuotaUse.of(t, directory).total());
  }

  /** Limited credentials learn only which volumes a job covers, as their removal needs that. */
  private List<SiteJob> siteJobs() {
    return SiteJobTable.all(t).stream()
        .map(job ->
            permissions == null
                ? job
                : job.withRound(job.takenMs(), List.of())
                    .withSharedKeys(List.of())
                    .withSettings(
                        new SiteJob.Settings(
                            new SiteJob.Scope(
                                List.of(), job.scope().volumes(), job.scope().prefix(), false),
                            job.everyMs())))
        .toList();
  }

  /** Limited credentials must not learn the paths of others. */
  private List<ReplicaState> replicas(TreeRequest.ListReplicas m) {
    if (m.directory() == 0) {
      return permissions == null ? ReplicaStates.all(t) : List.of();
    }
    long directory = SnapshotIds.inode(m.directory());
    if (permissions != null) {
      EntryRow log = m.volume().isEmpty() ? null : Inodes.entryIfValid(t, directory, m.volume());
      var _ = visible(log == null ? directory : log.inode());
      if (log == null && !m.volume().isEmpty()) {
        return List.of();
      }
    }
    return ReplicaStates.around(t, new ReplicaRow.Subject(directory, m.volume()));
  }
}
