package dev.ashlar.volume.files;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.store.StoreImage;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Gives a volume the files of the store that a log of it builds on. A log is never read through the
 * links of another volume, because its writer could name any state of the store in it.
 */
public record StoreLinks(VolumeDirectory directory, String volume) {
  private static final long MEMORY_BYTES = 64 << 20;
  private static final Duration UNLINK_PATIENCE = Duration.ofSeconds(2);

  /**
   * Links the store of a log that was just copied. A log from the snapshot of a directory gets a
   * clone of the store in that snapshot, because the live one may release its base at any time.
   * Fails with VERSION_GONE if the store does not have the base.
   *
   * @param origin the volume in {@code source} that the log comes from
   */
  public void provide(long log, VolumeDirectory source, String origin) throws AshlarException {
    provide(log, LogHead.read(directory.fs(), directory.world(), log).base(), source, origin);
  }

  /** The same for a log whose base is known. */
  public void provide(long log, LogBase base, VolumeDirectory source, String origin)
      throws AshlarException {
    if (!base.hasData()) {
      return;
    }
    List<VolumeDirectory.Link> links = source.links(origin, base.store());
    if (!PinnedStore.readRoot(source, links).keeps(base.epoch())) {
      throw StoreImage.released();
    }
    if (source.inode() == directory.inode()) {
      link(links);
      requireLinked(links, base);
    } else {
      cloneStore(links, log, base);
    }
  }

  /** Fails if the origin was removed, with a file that the store needs, while it was linked. */
  private void requireLinked(List<VolumeDirectory.Link> wanted, LogBase base)
      throws AshlarException {
    Set<Long> linked =
        directory.links(volume, base.store()).stream()
            .map(link -> link.file().inode())
            .collect(Collectors.toSet());
    for (VolumeDirectory.Link link : wanted) {
      StoreName name = link.name();
      if (name.isLinked()
          && !linked.contains(link.file().inode())
          && (name.kind() == StoreName.Kind.INDEX
              || PinnedStore.readRoot(directory, directory.links(volume, base.store()))
                  .hasLane((int) name.number()))) {
        throw new AshlarException(
            ErrorCode.VERSION_GONE,
            "The volume " + name.volume() + " was removed or renamed while it was being copied");
      }
    }
  }

  /** Links all stores of another volume. */
  public void linkAll(String origin) throws AshlarException {
    link(directory.links(origin).stream().filter(link -> link.name().isLinked()).toList());
  }

  /** The links are in the order of their names, so the index comes last. */
  private void link(List<VolumeDirectory.Link> links) throws AshlarException {
    for (VolumeDirectory.Link link : links) {
      StoreName name = link.name().of(volume, link.name().store());
      if (!name.equals(link.name())) {
        Calls.attempt(
            () -> directory.fs().link(link.file().inode(), directory.inode(), name.toString()),
            ErrorCode.EXISTS,
            ErrorCode.NOT_FOUND); // an empty lane may just have been removed
      }
    }
  }

  /** All files of stores under the volume's name. */
  public List<VolumeDirectory.Link> list() throws AshlarException {
    return directory.links(volume);
  }

  /**
   * Removes the files that a volume had when it gave up its name, those of the index first. It
   * leaves them to the job if the name is in use again, or if the directory keeps changing.
   */
  public void unlinkAll(List<VolumeDirectory.Link> links) throws AshlarException {
    if (links.isEmpty()) {
      return;
    }
    Set<StoreName> former =
        links.stream().map(VolumeDirectory.Link::name).collect(Collectors.toSet());
    Deadline deadline = new Deadline(directory.world(), UNLINK_PATIENCE);
    do {
      long version = directory.version();
      List<StoreName> names =
          list().reversed().stream()
              .map(VolumeDirectory.Link::name)
              .filter(former::contains)
              .toList();
      if (hasLogs() || directory.unlinkIfUnchanged(version, names) == names.size()) {
        return;
      }
    } while (deadline.pause());
  }

  /** Whether there is a volume of this name, a snapshot of it, or an unfinished log. */
  private boolean hasLogs() throws AshlarException {
    return Calls.attempt(
            () -> directory.fs().lookup(directory.inode(), volume), ErrorCode.NOT_FOUND)
        || !directory.entries(VolumeFiles.temporaryPrefix(volume)).isEmpty()
        || directory.entries(volume + "@").stream()
            .anyMatch(entry -> !VolumeFiles.isReserved(entry.name()));
  }

  /** Runs an action while a temporary file keeps the job from removing the volume's links. */
  public void whileProtected(Calls.Action<AshlarException> action) throws AshlarException {
    AshlarFileSystem fs = directory.fs();
    String marker =
        VolumeFiles.temporaryPrefix(volume) + Long.toHexString(StoreName.random(directory.world()));
    try (OpenFile _ = new OpenFile(fs, fs.mknod(directory.inode(), marker, 0600, "").inode())) {
      action.run();
    } finally {
      fs.unlink(directory.inode(), marker);
    }
  }

  private void cloneStore(List<VolumeDirectory.Link> links, long log, LogBase base)
      throws AshlarException {
    long store = StoreName.random(directory.world());
    StageOptions options = StageOptions.DEFAULT.withMode(0600).withReplace(false);
    whileProtected(() -> {
      for (VolumeDirectory.Link link : links) {
        String name = link.name().of(volume, store).toString();
        var _ = directory.fs().cloneFile(link.file().inode(), directory.inode(), name, options);
      }
      try (OpenFile file = new OpenFile(directory.fs(), log)) {
        Volume.open(file, VolumeConfig.offline(directory.world(), MEMORY_BYTES))
            .layering()
            .rebase(new LogBase(store, base.epoch(), base.floor()));
      }
    });
  }
}
