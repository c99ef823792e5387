package dev.ashlar.volume.conversion;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeSnapshotRow;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.files.BaseNotice;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.files.PinnedLog;
import dev.ashlar.volume.files.PinnedStore;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.Footer;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.migration.OldAttributes;
import dev.ashlar.volume.migration.OldLink;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Reads what the rows of a volume of 0.7.0 or earlier are to have. Its logs may build only on the
 * stores that it has links to, because their writer could have named any other.
 *
 * <p>The snapshots that an interrupted rename has left under the former name become those of a
 * volume without content, because the attribute that names it could be forged.
 *
 * @param log null if the file was deleted
 * @param labelled the rows of those snapshots that have labels, by their inodes
 */
record OldVolume(
    Catalog catalog,
    Strays strays,
    String name,
    @Nullable Attr log,
    Map<Long, VolumeSnapshotRow> labelled) {
  private List<VolumeReply.StoreFile> linked() {
    return strays.linksOf(name).stream().map(OldLink::target).distinct().toList();
  }

  /** The stores that must wait for its conversion. */
  Set<Long> affectedStores() {
    Set<Long> all = stores();
    labelled.values().forEach(snapshot -> all.add(snapshot.content().newest().store()));
    return all;
  }

  private Set<Long> stores() {
    return linked().stream()
        .map(file -> file.row().store())
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /** Returns empty for a file that is no log, and has neither snapshots nor a store. */
  Optional<StoreCommand.AdoptVolume> read() throws AshlarException {
    List<VolumeSnapshotRow> snapshots = new ArrayList<>();
    for (MasterReply.Entry entry : strays.snapshotsOf(name)) {
      if (labelled.containsKey(entry.attr().inode())) {
        snapshots.add(labelled.get(entry.attr().inode()));
        continue;
      }
      VolumeSnapshotRow described =
          catalog.describeSnapshot(Strays.snapshotName(entry), entry.attr()).row();
      snapshots.add(
          new VolumeSnapshotRow(
              entry.attr().inode(),
              0,
              Strays.snapshotName(entry),
              stateOf(entry.attr(), false).orElseGet(() -> unknown(null)),
              described.safety(),
              described.receipt()));
    }
    Optional<LogState> content = log == null ? Optional.empty() : stateOf(log, true);
    if (content.isEmpty() && snapshots.isEmpty() && linked().isEmpty()) {
      return Optional.empty();
    }
    OldAttributes old = log == null ? null : new OldAttributes(catalog.fs, log.inode());
    VolumeRow volume =
        VolumeRow.of(
            0,
            name,
            VolumeRow.State.LIVE,
            log == null ? 0 : log.inode(),
            content.orElseGet(
                () -> log == null || log.size() == 0 ? LogState.blank(0) : unknown(null)),
            old == null ? new VolumeRow.Settings("", false, 0) : old.settings(),
            old == null ? null : old.origin());
    return Optional.of(
        new StoreCommand.AdoptVolume(volume, snapshots, ownFiles(volume.origin() != null)));
  }

  /** Returns empty if the file is no log. */
  private Optional<LogState> stateOf(Attr file, boolean writable) throws AshlarException {
    OldAttributes old = new OldAttributes(catalog.fs, file.inode());
    // The notice comes first, because a gateway may be taking it.
    OldAttributes.Notice notice =
        old.notice().filter(found -> stores().contains(found.base().store())).orElse(null);
    try (PinnedLog pinned = new PinnedLog(catalog.fs, catalog.world, file.inode())) {
      Footer last = Footer.readLast(pinned);
      LogBase named = Footer.readBase(pinned, last.position());
      LogBase base = stores().contains(named.store()) ? named : LogBase.NONE;
      if (LogHead.isStub(pinned.size())
          && last.mappedBlocks() == 0
          && base.hasSameContent(named)
          && !writable) {
        return Optional.of(
            new LogState(
                base.toRow(),
                null,
                false,
                last.volumeBytes(),
                pinned.size(),
                0,
                lanes(base.store())));
      }
      LogState.Base announced =
          writable && notice != null && isPending(notice, base) ? notice.base() : null;
      LogState.Base newest = announced == null ? base.toRow() : announced;
      long volumeBytes = notice != null && notice.base().equals(newest) ? notice.volumeBytes() : 0;
      return Optional.of(
          new LogState(
              base.toRow(),
              announced,
              false,
              volumeBytes,
              volumeBytes == 0 ? 0 : newest.floor() * BLOCK_BYTES,
              writable ? old.clonedBytes().orElse(pinned.size()) : 0,
              lanes(newest.store())));
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.CORRUPT) {
        return Optional.empty();
      }
      if (e.code() != ErrorCode.DATA_LOST) {
        throw e;
      }
      // The notice of an absorbed snapshot repeats its base.
      return Optional.of(
          notice != null && !writable && LogHead.isStub(file.size()) && notice.volumeBytes() > 0
              ? new LogState(
                  notice.base(),
                  null,
                  false,
                  notice.volumeBytes(),
                  file.size(),
                  0,
                  lanes(notice.base().store()))
              : unknown(notice));
    }
  }

  /** A notice that was copied with the log may name an epoch that is gone. */
  private boolean isPending(OldAttributes.Notice notice, LogBase base) throws AshlarException {
    LogBase next = LogBase.of(notice.base());
    return new BaseNotice(next, new Epoch(notice.from())).appliesTo(base, Long.MAX_VALUE)
        && (!next.hasData()
            || PinnedStore.readRoot(
                    catalog.volumeDirectory(),
                    linked().stream().filter(file -> file.row().store() == next.store()).toList())
                .keeps(next.epoch()));
  }

  /** A log with a damaged end may be repaired, so the data that it may need must stay. */
  private LogState unknown(OldAttributes.@Nullable Notice notice) {
    LogState.Base base =
        notice != null
            ? notice.base()
            : new LogState.Base(stores().stream().findFirst().orElse(0L), 0, 0);
    return new LogState(
        base,
        null,
        base.store() != 0,
        notice == null ? 0 : notice.volumeBytes(),
        0,
        0,
        lanes(base.store()));
  }

  private int[] lanes(long store) {
    return linked().stream()
        .map(VolumeReply.StoreFile::row)
        .filter(file -> file.store() == store && file.kind() == StoreFileRow.Kind.LANE)
        .mapToInt(file -> (int) file.number())
        .distinct()
        .sorted()
        .toArray();
  }

  /**
   * A clone links the lanes that existed when it was made, so a lane is that of the oldest volume
   * that links it, unless that is a younger clone.
   */
  private long[] ownFiles(boolean isClone) {
    long born = strays.birthOf(name);
    return linked().stream()
        .map(VolumeReply.StoreFile::row)
        .filter(file -> file.kind() != StoreFileRow.Kind.INDEX && (born < file.inode() || !isClone))
        .filter(file ->
            strays.links().values().stream()
                .flatMap(List::stream)
                .noneMatch(other ->
                    other.target().row().inode() == file.inode()
                        && strays.birthOf(other.volume()) < born))
        .mapToLong(StoreFileRow::inode)
        .distinct()
        .toArray();
  }
}
