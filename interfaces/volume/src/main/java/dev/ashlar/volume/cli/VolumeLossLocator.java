package dev.ashlar.volume.cli;

import dev.ashlar.cli.fsck.VolumeLoss;
import dev.ashlar.cli.fsck.VolumeLoss.StoreLoss;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.access.VolumeFiles;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.volume.VolumeName;
import dev.ashlar.volume.Volumes;
import dev.ashlar.volume.engine.Damage;
import dev.ashlar.volume.engine.Salvage;
import dev.ashlar.volume.internal.files.LostExtents;
import dev.ashlar.volume.internal.files.StoreName;
import dev.ashlar.volume.internal.files.VolumeDirectory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** Translates the lost chunks that {@code fsck} finds in logs and stores into volume offsets. */
public final class VolumeLossLocator implements VolumeLoss.Locator {
  private static final String DATA =
      "Its store has lost chunks. Do not delete the store's files: the cluster frees these chunks"
          + " once the affected volumes are salvaged and the affected snapshots are removed";
  private static final String ONE_INDEX_COPY =
      "One copy of its index has lost chunks. This affects no data, and the cluster rewrites the"
          + " index by itself";
  private static final String BOTH_INDEX_COPIES =
      "Both copies of its index have lost the same part. Do not delete the store's files: if the"
          + " loss stays, export the volumes, remove them with their snapshots, and import them";
  private static final String WORKING_COPY =
      "A working copy of its log has lost chunks, and the cluster removes that copy by itself";

  @Override
  public VolumeLoss locate(AshlarFileSystem fs, String name, Set<Long> lostChunks) {
    try {
      Volumes volumes = new Volumes(fs, RealWorld.INSTANCE, "ashlar fsck", Duration.ZERO);
      Salvage.Report report = volumes.locateLoss(VolumeName.parse(name), lostChunks::contains);
      Damage damage = report.damage();
      return new VolumeLoss(
          name,
          report.lost().stream().map(r -> new VolumeLoss.Range(r.start(), r.length())).toList(),
          damage != null ? damage.describe() : report.lost().isEmpty() ? VolumeLoss.OBSOLETE : "");
    } catch (AshlarException e) {
      return new VolumeLoss(name, List.of(), String.valueOf(e.getMessage()));
    }
  }

  @Override
  public StoreLoss locateInStore(
      AshlarFileSystem fs, String directory, String file, Set<Long> lostChunks) {
    StoreName name = StoreName.parse(file).filter(StoreName::isLinked).orElse(null);
    if (name == null) {
      return new StoreLoss(List.of(), WORKING_COPY);
    }
    try {
      VolumeDirectory files =
          new VolumeDirectory(fs, RealWorld.INSTANCE, fs.resolve(directory).attr().inode());
      if (name.kind() == StoreName.Kind.DATA) {
        return new StoreLoss(readers(files, name.store()), DATA);
      }
      List<LostExtents> copies = new ArrayList<>();
      for (VolumeDirectory.Link link : files.links(name.volume(), name.store())) {
        if (link.name().kind() == StoreName.Kind.INDEX) {
          copies.add(LostExtents.in(fs, link.file().inode(), lostChunks::contains));
        }
      }
      return !copies.isEmpty() && LostExtents.overlap(copies)
          ? new StoreLoss(readers(files, name.store()), BOTH_INDEX_COPIES)
          : new StoreLoss(List.of(), ONE_INDEX_COPY);
    } catch (AshlarException e) {
      return new StoreLoss(List.of(), String.valueOf(e.getMessage()));
    }
  }

  /** The volumes that link a store, and their snapshots. */
  private static List<String> readers(VolumeDirectory directory, long store)
      throws AshlarException {
    List<String> names = directory.entries("").stream().map(MasterReply.Entry::name).toList();
    Set<String> members =
        names.stream()
            .flatMap(name -> StoreName.parse(name).stream())
            .filter(name -> name.store() == store)
            .map(StoreName::volume)
            .collect(Collectors.toSet());
    return names.stream()
        .filter(name -> !VolumeFiles.isReserved(name) && members.contains(name.split("@", 2)[0]))
        .toList();
  }
}
