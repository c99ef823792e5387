package dev.ashlar.cli.fsck;

import dev.ashlar.cli.fsck.VolumeLoss.LostChunks;
import dev.ashlar.cli.fsck.VolumeLoss.StoreLoss;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.damage.LostPiece;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.Damage;
import dev.ashlar.volume.engine.Salvage;
import dev.ashlar.volume.files.LossFinder;
import dev.ashlar.volume.files.LostExtents;
import dev.ashlar.volume.files.VolumeDirectory;
import dev.ashlar.volume.inspection.StoreFamily;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Translates the lost bytes that {@code fsck} finds in logs and stores into volume offsets. Not
 * thread-safe.
 */
public final class VolumeLossLocator {
  private static final long COPY_MEMORY_BYTES = 16 << 20;
  private static final String DATA =
      "Its store has lost bytes, which 'ashlar repair' can heal. Do not delete the store's files";
  private static final String ONE_INDEX_COPY =
      "One copy of its index has lost chunks. This affects no data, and the cluster rewrites the"
          + " index by itself";
  private static final String BOTH_INDEX_COPIES =
      "Both copies of its index have lost the same part. Do not delete the store's files: if the"
          + " loss stays, export the volumes, remove them with --with-snapshots --discard, and import them";
  private static final String WORKING_COPY =
      "A working copy of its log has lost chunks, and the cluster removes that copy by itself";

  /** The finder of the last call, which the next one is likely to need. */
  private record Search(AshlarFileSystem fs, LostChunks chunks, LossFinder finder) {}

  private @Nullable Search last;

  private LossFinder finder(AshlarFileSystem fs, LostChunks chunks) {
    Search search = last;
    if (search == null || !search.fs.equals(fs) || !search.chunks.equals(chunks)) {
      search = new Search(fs, chunks, new LossFinder(fs, chunks::of));
      last = search;
    }
    return search.finder;
  }

  private Salvage.Report map(
      AshlarFileSystem fs, String name, LostChunks chunks, Consumer<LostPiece> pieces)
      throws AshlarException {
    return volumes(fs).locateLoss(VolumeRef.parse(name), finder(fs, chunks), pieces);
  }

  /**
   * Visits the lost bytes that a volume or snapshot shows, with their offsets in it. Lost parts of
   * its log's own structures, and data that it has overwritten, are not among them.
   */
  public void pieces(
      AshlarFileSystem fs, String name, LostChunks lostChunks, Consumer<LostPiece> visitor)
      throws AshlarException {
    var _ = map(fs, name, lostChunks, visitor);
  }

  /**
   * The names of a volume and of its snapshots, from the newest state on; none if it is missing.
   */
  public List<String> history(AshlarFileSystem fs, String volume) throws AshlarException {
    VolumeService volumes = volumes(fs);
    VolumeRef name = VolumeRef.parse(volume);
    if (!volumes.names(volume).contains(name)) {
      return List.of();
    }
    Stream<String> snapshots =
        volumes.snapshotTimes(name).entrySet().stream()
            .sorted(Map.Entry.<String, Instant>comparingByValue().reversed())
            .map(snapshot -> volume + "@" + snapshot.getKey());
    return Stream.concat(Stream.of(volume), snapshots).toList();
  }

  /** Opens a volume or snapshot for reading. */
  public GoodCopy open(AshlarFileSystem fs, String name) throws AshlarException {
    AttachedVolume volume =
        volumes(fs).attachReadOnly(VolumeRef.parse(name), () -> COPY_MEMORY_BYTES);
    return new GoodCopy() {
      @Override
      public long size() {
        return volume.size();
      }

      @Override
      public Optional<String> version() {
        return Optional.of(name.replaceFirst("[^@]*", ""));
      }

      @Override
      public void read(long offset, ByteBuffer target) throws AshlarException {
        volume.read(offset, target);
      }

      @Override
      public void close() throws AshlarException {
        volume.close();
      }
    };
  }

  private static VolumeService volumes(AshlarFileSystem fs) {
    return new VolumeService(fs, RealWorld.INSTANCE, "ashlar fsck", Duration.ZERO);
  }

  /** The ranges are those that {@code volume export --skip-errors} replaces by zeros. */
  public VolumeLoss locate(AshlarFileSystem fs, String name, LostChunks lostChunks) {
    try {
      Salvage.Report report = map(fs, name, lostChunks, _ -> {});
      Damage damage = report.damage();
      return new VolumeLoss(
          name,
          report.lost().stream().map(r -> new VolumeLoss.Range(r.start(), r.length())).toList(),
          damage != null ? damage.describe() : report.lost().isEmpty() ? VolumeLoss.OBSOLETE : "");
    } catch (AshlarException e) {
      return new VolumeLoss(name, List.of(), String.valueOf(e.getMessage()));
    }
  }

  /** Describes the loss in a file of the store that volumes share with their snapshots. */
  public StoreLoss locateInStore(
      AshlarFileSystem fs, String directory, String file, LostChunks lostChunks) {
    List<String> linking =
        VolumeFiles.isReserved(file) ? List.of(VolumeFiles.volumeOf(file)) : List.of();
    try {
      StoreFamily family =
          StoreFamily.of(
                  new VolumeDirectory(fs, RealWorld.INSTANCE, fs.resolve(directory).attr().inode()),
                  file)
              .orElse(null);
      if (family == null) {
        return new StoreLoss(linking, List.of(), WORKING_COPY);
      }
      List<String> volumes = family.logs().stream().map(VolumeFiles::volumeOf).distinct().toList();
      List<LostExtents> copies = new ArrayList<>();
      for (long index :
          family.kind() == StoreFileRow.Kind.INDEX ? family.indexInodes() : List.<Long>of()) {
        copies.add(finder(fs, lostChunks).in(index));
      }
      return switch (family.kind()) {
        case LOG -> new StoreLoss(volumes, List.of(), WORKING_COPY);
        case LANE -> new StoreLoss(volumes, family.logs(), DATA);
        case INDEX ->
            LostExtents.overlap(copies)
                ? new StoreLoss(volumes, family.logs(), BOTH_INDEX_COPIES)
                : new StoreLoss(volumes, List.of(), ONE_INDEX_COPY);
      };
    } catch (AshlarException e) {
      return new StoreLoss(linking, List.of(), String.valueOf(e.getMessage()));
    }
  }
}
