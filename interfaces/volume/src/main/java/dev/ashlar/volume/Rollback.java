package dev.ashlar.volume;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.Policy;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import java.util.Optional;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * Replaces a volume with a clone of its snapshot. It relies on nothing but that snapshot, because a
 * lock does not protect the other files.
 */
record Rollback(Volumes volumes, Catalog catalog, Attacher attacher, Renamer renamer) {
  /**
   * @param safety the name for a snapshot of the present state, or null for none
   * @return whether that snapshot was taken; a deleted volume has no state to keep
   */
  boolean run(VolumeName snapshot, @Nullable VolumeName safety) throws AshlarException {
    Policy policy = Policy.parse(catalog.get(snapshot).policy());
    VolumeName name = snapshot.withoutSnapshot();
    NodeType present = catalog.entry(name).map(NodeType::of).orElse(null);
    if (present == null) {
      renamer.requireFinished(name);
    }
    boolean kept = false;
    try (LeasedLog old =
            present == NodeType.FILE ? attacher.lease(name, Attacher.DETACH_WAIT) : null;
        UnfinishedLog file = new UnfinishedLog(catalog, name);
        LeasedLog log = attacher.leaseNew(name, volumes.cloneLog(snapshot, file.name))) {
      // New writes must lie beyond the later snapshots, or the cleaner would take them for shared.
      Volume.open(
              log,
              VolumeConfig.standard(catalog.world, 0, () -> Volumes.DEFAULT_MEMORY_BYTES, () -> {}))
          .skipLogTo(longestLog(name, old == null ? 0 : old.size(), policy));
      if (old != null) {
        new SharedLog(catalog, old.inode()).passOn(log.inode());
        Optional<String> origin = catalog.attribute(old.inode(), Catalog.ORIGIN);
        if (origin.isPresent()) {
          catalog.setAttribute(log.inode(), Catalog.ORIGIN, origin.get());
        }
        if (safety != null) {
          volumes.snapshot(safety);
          kept = true;
        }
        old.checkLease();
      } else if (present == NodeType.DIRECTORY) {
        catalog.fs.rename(
            file.directory,
            name.toString(),
            file.directory,
            catalog.temporaryName(name),
            true,
            false);
      }
      file.publish(name, present != null);
      return kept;
    } catch (AshlarException e) {
      String message = e.getMessage() + "; the snapshot " + safety + " has the state before";
      throw kept ? new AshlarException(e.code(), message, e) : e;
    }
  }

  /** The length of the longest log of a volume, ignoring any over half the maximum file size. */
  private long longestLog(VolumeName name, long liveBytes, Policy policy) throws AshlarException {
    return LongStream.concat(
            LongStream.of(liveBytes),
            catalog.snapshots(name).stream().mapToLong(entry -> entry.attr().size()))
        .filter(bytes -> bytes < policy.chunkBytes() * (Integer.MAX_VALUE / 2))
        .max()
        .orElse(0);
  }
}
