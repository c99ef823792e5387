package dev.ashlar.master.query;

import dev.ashlar.master.state.access.VolumeRights;
import dev.ashlar.master.state.catalog.AttachmentTable;
import dev.ashlar.master.state.catalog.StoreTable;
import dev.ashlar.master.state.catalog.VolumeTable;
import dev.ashlar.master.state.cluster.HistoryTable;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Origin;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Rows.LeaseRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.StoreRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRequest;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeSnapshotRow;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Answers the {@link VolumeRequest}s in one read transaction. Errors are {@link Refusal}s. */
public final class VolumeQueries {
  /** A page ends after about so many rows, whatever they belong to. */
  private static final int MAX_ROWS = 8_192;

  private final Tables t;
  private final VolumeTable volumes;
  private final StoreTable stores;
  private final AttachmentTable attachments;
  private final @Nullable VolumeRights limits;

  /**
   * @param restricted null for a caller without limits
   */
  public VolumeQueries(Tables t, @Nullable Caller restricted) {
    this.t = t;
    volumes = new VolumeTable(t);
    stores = new StoreTable(t);
    attachments = new AttachmentTable(t);
    limits = restricted == null ? null : new VolumeRights(t, restricted);
  }

  public MasterReply answer(VolumeRequest request) {
    return switch (request) {
      case VolumeRequest.GetVolume m -> get(m.id());
      case VolumeRequest.ListVolumes m -> list(m.after());
      case VolumeRequest.ListVolumeSnapshots m -> snapshots(m);
      case VolumeRequest.ListAttachments m -> {
        requireRead(m.subject());
        yield new VolumeReply.Attachments(attachmentsOf(m.subject()));
      }
      case VolumeRequest.FindStoreFiles m -> storeFiles(m);
      case VolumeRequest.CheckGrants m -> {
        if (limits != null) {
          limits.requireGrants(m.log(), m.store());
        }
        yield new MasterReply.Done();
      }
      case VolumeRequest.ListStores m -> stores(m);
    };
  }

  private void requireRead(long subject) {
    if (limits != null) {
      limits.requireRead(subject);
    }
  }

  private Attr attr(long inode) {
    return Inodes.existing(t, inode).attr();
  }

  private long dataBytes(long inode) {
    FileMap map = t.fileMap(inode);
    return map == null ? 0 : map.totals().bytes();
  }

  private boolean isVisible(VolumeRow volume) {
    return volume.state() != VolumeRow.State.DELETING && (limits == null || limits.mayRead(volume));
  }

  private VolumeReply.Page get(long id) {
    VolumeRow named = volumes.find(id);
    VolumeRow volume = named != null ? named : volumes.ofFile(id);
    return page(
        volume == null || !isVisible(volume)
            ? List.of()
            : List.of(
                describe(volume, Optional.ofNullable(volumes.snapshot(id)).stream().toList())),
        0);
  }

  private VolumeReply.Page list(long after) {
    List<VolumeReply.Volume> found = new ArrayList<>();
    List<VolumeRow> rows =
        !volumes.isActive()
            ? List.of()
            : t.rows(
                VolumeRow.class,
                Table.VOLUMES.key(),
                Table.VOLUMES.key(after + 1),
                VolumeRequest.PAGE);
    int weight = 0;
    for (VolumeRow row : rows) {
      if (isVisible(row)) {
        List<VolumeSnapshotRow> agenda =
            t.keys(Table.VOLUME_AGENDA.key(row.id()), Origin.MAX_KEEPERS).stream()
                .map(key -> volumes.existingSnapshot(Keys.number(key, 1)))
                .toList();
        found.add(describe(row, agenda));
        weight +=
            agenda.size()
                + found.getLast().attachments().stream()
                    .mapToInt(each -> 1 + each.row().connections().size())
                    .sum();
      }
      if (weight >= MAX_ROWS) {
        return page(found, row.id());
      }
    }
    return page(found, rows.size() == VolumeRequest.PAGE ? rows.getLast().id() : 0);
  }

  private VolumeReply.Page page(List<VolumeReply.Volume> found, long next) {
    InodeRow directory = t.inode(volumes.directory());
    VolumeTable.Head head = volumes.head();
    return new VolumeReply.Page(
        found,
        next,
        directory == null
            ? null
            : new VolumeReply.Directory(
                directory.attr().inode(),
                directory.attr().version(),
                directory.attr().size() - (head.suspended() ? 0 : head.files()),
                head.suspended()));
  }

  private VolumeReply.Volume describe(VolumeRow row, List<VolumeSnapshotRow> snapshots) {
    LeaseRow lease = t.lease(row.log());
    long frozenBytes =
        Origin.keepers(t, row.log()).reversed().stream()
            .filter(keeper -> Origin.isFrozen(t, keeper.file()))
            .flatMap(keeper -> Stream.ofNullable(t.inode(keeper.file())))
            .mapToLong(file -> file.attr().size())
            .findFirst()
            .orElse(0);
    StoreFileRow index = stores.file(row.content().newest().store(), StoreFileRow.Kind.INDEX, 0);
    return new VolumeReply.Volume(
        withPresentOrigin(row),
        attr(row.log()),
        volumes.use(row.id()),
        lease == null ? null : attachments.hostOf(lease.epoch()),
        frozenBytes,
        index == null ? 0 : attr(index.inode()).version(),
        attachmentsOf(row.id()),
        attachments.fences(row.id()),
        describe(snapshots),
        new HistoryTable(t).recovery().firstChunk(),
        dataBytes(row.log()));
  }

  private VolumeRow withPresentOrigin(VolumeRow clone) {
    VolumeRow.Origin origin = clone.origin();
    VolumeRow source = origin == null ? null : volumes.find(origin.volume());
    return origin == null || source == null || (limits != null && !limits.mayRead(source))
        ? clone
        : clone.withOrigin(new VolumeRow.Origin(source.id(), source.name(), origin.snapshot()));
  }

  private List<VolumeReply.Snapshot> describe(List<VolumeSnapshotRow> snapshots) {
    return snapshots.stream().map(row -> new VolumeReply.Snapshot(row, attr(row.id()))).toList();
  }

  private List<VolumeReply.Attachment> attachmentsOf(long subject) {
    return attachments.of(subject).stream()
        .filter(attachments::isPermitted)
        .map(row ->
            new VolumeReply.Attachment(
                row, attachments.isPresent(row), attachments.hostOf(row.gateway().clientLease())))
        .toList();
  }

  private VolumeReply.Snapshots snapshots(VolumeRequest.ListVolumeSnapshots m) {
    requireRead(m.volume());
    List<VolumeSnapshotRow> rows =
        volumes.find(m.volume()) == null
            ? List.of()
            : volumes.snapshots(m.volume(), m.after(), VolumeRequest.PAGE);
    return new VolumeReply.Snapshots(describe(rows), rows.size() == VolumeRequest.PAGE);
  }

  /**
   * The files are found by their names, so that this works in a snapshot or a copy of the directory
   * too.
   */
  private VolumeReply.StoreFiles storeFiles(VolumeRequest.FindStoreFiles m) {
    List<VolumeReply.StoreFile> files = new ArrayList<>();
    IntStream.range(0, StoreFileRow.INDEX_COPIES)
        .forEach(copy -> addFile(m, StoreFileRow.Kind.INDEX, copy, files));
    IntStream.of(m.lanes())
        .limit(LogState.MAX_LANES)
        .forEach(lane -> addFile(m, StoreFileRow.Kind.LANE, lane, files));
    if (m.log() != 0) {
      addFile(m, StoreFileRow.Kind.LOG, m.log(), files);
    }
    if (limits != null && !files.isEmpty()) {
      limits.requireRead(files.getFirst().file().inode());
    }
    return new VolumeReply.StoreFiles(files);
  }

  private void addFile(
      VolumeRequest.FindStoreFiles m,
      StoreFileRow.Kind kind,
      long number,
      List<VolumeReply.StoreFile> files) {
    EntryRow entry = t.entry(m.directory(), VolumeFiles.nameOf(m.store(), kind, number));
    if (entry != null) {
      files.add(
          new VolumeReply.StoreFile(
              new StoreFileRow(entry.inode(), m.store(), kind, number, 0, ""),
              attr(entry.inode())));
    }
  }

  private VolumeReply.Stores stores(VolumeRequest.ListStores m) {
    int limit = Math.clamp(m.limit(), 1, VolumeRequest.PAGE);
    List<StoreRow> rows =
        !volumes.isActive()
            ? List.of()
            : t.rows(StoreRow.class, Table.STORES.key(), Table.STORES.key(m.after() + 1), limit);
    List<VolumeReply.Store> found = new ArrayList<>();
    for (int weight = 0; weight < MAX_ROWS && found.size() < rows.size(); ) {
      StoreRow row = rows.get(found.size());
      long[] epochs = stores.epochs(row.id());
      long[] members = stores.members(row.id(), Integer.MAX_VALUE);
      found.add(
          new VolumeReply.Store(
              row,
              stores.files(row.id(), Integer.MAX_VALUE).stream()
                  .map(file ->
                      new VolumeReply.StoreFile(file, attr(file.inode()), dataBytes(file.inode())))
                  .toList(),
              LongStream.of(epochs).filter(epoch -> epoch != StoreTable.ANY_EPOCH).toArray(),
              members,
              LongStream.of(epochs).anyMatch(epoch -> epoch == StoreTable.ANY_EPOCH),
              LongStream.of(members)
                  .mapToObj(member -> grantee(row.id(), member))
                  .flatMap(Optional::stream)
                  .toList()));
      weight += found.getLast().files().size() + epochs.length / 8;
    }
    return new VolumeReply.Stores(found, found.size() < rows.size() || rows.size() == limit);
  }

  private Optional<VolumeReply.Grantee> grantee(long store, long volume) {
    return Optional.ofNullable(stores.grants(volume, store))
        .map(state -> {
          List<LogState> logs = stores.logsOf(store, volume);
          return new VolumeReply.Grantee(
              volume,
              Objects.requireNonNull(volumes.find(volume)).log(),
              state.complete(),
              logs.stream()
                  .flatMap(log -> Stream.of(log.base(), log.newest()))
                  .filter(base -> base.store() == store)
                  .mapToLong(LogState.Base::epoch)
                  .distinct()
                  .toArray(),
              logs.stream()
                  .flatMapToInt(log -> IntStream.of(log.lanes()))
                  .distinct()
                  .filter(lane -> {
                    StoreFileRow file = stores.file(store, StoreFileRow.Kind.LANE, lane);
                    return file != null && file.volume() != volume;
                  })
                  .toArray());
        });
  }
}
