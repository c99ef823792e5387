package dev.ashlar.volume.inspection;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.damage.LostPiece;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.DamagedLog;
import dev.ashlar.volume.engine.Salvage;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.files.LossFinder;
import dev.ashlar.volume.files.LossMap;
import dev.ashlar.volume.files.PinnedLog;
import dev.ashlar.volume.files.PinnedStore;
import dev.ashlar.volume.log.Footer;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.store.StoreImage;
import dev.ashlar.volume.store.StoreRoot;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Describes volumes, damaged ones included, without taking their leases. */
public record Inspector(Catalog catalog) {
  private static final Set<ErrorCode> NOT_A_LOG =
      Set.of(
          ErrorCode.NOT_FOUND,
          ErrorCode.CORRUPT,
          ErrorCode.INVALID,
          ErrorCode.IS_DIRECTORY,
          ErrorCode.UNSUPPORTED_VERSION);

  /** The job gives a log a new base at most every few seconds, so a second attempt is rare. */
  private static final int MAX_ATTEMPTS = 10;

  /** Describes a volume. One with protected snapshots is listed even if its log is destroyed. */
  public VolumeDetails details(VolumeRef name, boolean withSavings) throws AshlarException {
    try {
      return read(name, withSavings, 1);
    } catch (AshlarException e) {
      if (!NOT_A_LOG.contains(e.code()) || catalog.protections(name + "@").isEmpty()) {
        throw e;
      }
      List<VolumeInfo.Snapshot> snapshots = describe(catalog.snapshots(name), Map.of());
      String damage =
          "Its file was deleted or overwritten; return to a snapshot with 'ashlar volume rollback'";
      VolumeInfo info =
          new VolumeInfo(
              name.toString(),
              0,
              0,
              0,
              "",
              snapshots.getLast().created(),
              null,
              null,
              snapshots,
              List.of(),
              damage,
              null,
              false,
              List.of());
      return new VolumeDetails(info, Set.of());
    }
  }

  /**
   * Describes a volume that cannot be read, with what the masters know. Empty if they have no row
   * of it.
   */
  public Optional<VolumeInfo> outline(VolumeRef name, String damage) throws AshlarException {
    Attr log = catalog.get(name);
    return catalog.row(log.inode()).isEmpty()
        ? Optional.empty()
        : Optional.of(details(name, log, null, catalog.snapshots(name), Map.of(), damage).info());
  }

  private VolumeDetails read(VolumeRef name, boolean withSavings, int attempt)
      throws AshlarException {
    Attr listed = catalog.get(name);
    long inode = listed.inode();
    long version = listed.version();
    List<VolumeReply.Snapshot> snapshots = catalog.snapshots(name);
    try (PinnedLog log = catalog.pin(name, inode)) {
      Attr file = log.reader().attr();
      Footer footer;
      try {
        footer = Footer.readLast(log);
      } catch (AshlarException e) {
        requireLoss(e);
        String damage =
            "The newest writes are lost, and readers see an earlier state; see 'ashlar fsck' and"
                + " 'ashlar volume salvage'";
        return details(name, file, new DamagedLog(log).newest(), snapshots, Map.of(), damage);
      }
      LogBase base = Footer.readBase(log, footer.position());
      VolumeSizes sizes = new VolumeSizes(catalog);
      StoreRoot root = PinnedStore.readRoot(catalog.access(name, inode), base);
      if (!root.keeps(base.epoch())) {
        throw StoreImage.released();
      }
      VolumeSizes.Usage usage = sizes.usage(log, footer, base, root);
      Map<String, SnapshotSavings.Savings> savings =
          withSavings
              ? savings(
                  snapshots,
                  new SnapshotSavings(catalog, name, footer, base, root, usage, snapshots))
              : Map.of();
      return details(name, file, withStore(footer, usage, root), snapshots, savings, null);
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.VERSION_GONE) {
        requireLoss(e);
      } else if (catalog.get(name).version() != version) {
        if (attempt == MAX_ATTEMPTS) {
          throw new AshlarException(
              ErrorCode.RETRY, "Volume " + name + " keeps changing while it is read; try again", e);
        }
        return read(name, withSavings, attempt + 1); // the log has got a new base meanwhile
      }
      return details(name, catalog.get(name), null, snapshots, Map.of(), e.getMessage());
    }
  }

  /** The footer with the figures of the log and its store together. */
  private static Footer withStore(Footer last, VolumeSizes.Usage usage, StoreRoot root) {
    return new Footer(
        last.segmentBlocks(),
        last.position(),
        last.previous(),
        last.checkpoint(),
        last.volumeBytes(),
        usage.usedBlocks(),
        last.logBlocks() + root.storedBytes() / BLOCK_BYTES,
        last.entries());
  }

  private VolumeDetails details(
      VolumeRef name,
      Attr file,
      @Nullable Footer footer,
      List<VolumeReply.Snapshot> snapshots,
      Map<String, SnapshotSavings.Savings> savings,
      @Nullable String damage)
      throws AshlarException {
    VolumeRow volume = name.isSnapshot() ? null : catalog.describe(name, file.inode());
    VolumeUsers users = VolumeUsers.of(catalog, file.inode());
    VolumeInfo info =
        new VolumeInfo(
            name.toString(),
            footer != null && (damage == null || footer.volumeBytes() < Volume.MAX_BYTES)
                ? footer.volumeBytes()
                : 0,
            footer == null ? 0 : footer.mappedBlocks() * BLOCK_BYTES,
            footer == null ? 0 : footer.logBlocks() * BLOCK_BYTES,
            file.policy(),
            modified(file).toString(),
            volume != null && volume.origin() != null
                ? volume.origin().volumeName() + "@" + volume.origin().snapshot()
                : null,
            users.writer(),
            describe(snapshots, savings),
            users.clients(),
            damage,
            volume == null || volume.settings().manager().isEmpty()
                ? null
                : volume.settings().manager(),
            volume != null && volume.settings().sharedWriting(),
            users.fenced());
    return new VolumeDetails(
        info,
        savings.entrySet().stream()
            .filter(entry -> entry.getValue().estimated())
            .map(Map.Entry::getKey)
            .collect(Collectors.toSet()));
  }

  private static Map<String, SnapshotSavings.Savings> savings(
      List<VolumeReply.Snapshot> snapshots, SnapshotSavings savings) {
    Map<String, SnapshotSavings.Savings> known = new HashMap<>();
    for (VolumeReply.Snapshot snapshot : snapshots) {
      SnapshotSavings.Savings frees;
      try {
        frees = savings.of(snapshot);
      } catch (AshlarException e) {
        frees = null; // removed meanwhile, or the volume is unreadable
      }
      if (frees != null) {
        known.put(shortName(snapshot), frees);
      }
    }
    return known;
  }

  private static List<VolumeInfo.Snapshot> describe(
      List<VolumeReply.Snapshot> snapshots, Map<String, SnapshotSavings.Savings> savings) {
    return snapshots.stream().map(entry -> describe(entry, savings.get(shortName(entry)))).toList();
  }

  private static VolumeInfo.Snapshot describe(
      VolumeReply.Snapshot snapshot, SnapshotSavings.@Nullable Savings frees) {
    return new VolumeInfo.Snapshot(
        shortName(snapshot),
        modified(snapshot.file()).toString(),
        frees == null ? null : frees.bytes());
  }

  public Map<String, Instant> snapshotTimes(VolumeRef name) throws AshlarException {
    return catalog.snapshots(name).stream()
        .collect(Collectors.toMap(Inspector::shortName, entry -> modified(entry.file())));
  }

  private static String shortName(VolumeReply.Snapshot snapshot) {
    return snapshot.row().name();
  }

  private static Instant modified(Attr file) {
    return Instant.EPOCH.plusNanos(file.modifiedNs()).truncatedTo(ChronoUnit.SECONDS);
  }

  private static void requireLoss(AshlarException e) throws AshlarException {
    if (e.code() != ErrorCode.DATA_LOST) {
      throw e;
    }
  }

  /** See {@link LossMap#find}. Pieces are visited again if the volume changes meanwhile. */
  public Salvage.Report loss(VolumeRef name, LossFinder finder, Consumer<LostPiece> pieces)
      throws AshlarException {
    VolumeConfig config = VolumeConfig.offline(catalog.world, VolumeConfig.DEFAULT_MEMORY_BYTES);
    return catalog.open(
        name,
        log -> {
          Salvage.Report report =
              LossMap.find(
                  catalog.access(name, log.reader().attr().inode()), log, config, finder, pieces);
          log.close();
          return report;
        });
  }
}
