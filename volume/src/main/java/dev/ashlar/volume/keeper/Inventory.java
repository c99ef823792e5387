package dev.ashlar.volume.keeper;

import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.log.LogBase;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * The rows from which the volume-cleaner job derives the work of one round. Each volume and each
 * snapshot is a <i>log</i>: a file of changes to a <i>base</i>, which is a state in the store that
 * the volume shares with its snapshots and clones.
 *
 * <p>The rows may be outdated, because the masters check each change against the present ones. For
 * one thread.
 */
final class Inventory {
  /** A log, which is the same object in all rounds. */
  static final class Log {
    final boolean isSnapshot;
    VolumeReply.Volume volume;
    String name = "";
    Attr file;
    LogState content;

    /** When its length last changed. */
    long grewNs;

    /** Why it cannot be read or absorbed, and when to try again. */
    @Nullable Exception failure;

    private long retryNs;
    private long waitNs;
    private long failedVersion;

    private Log(VolumeReply.Volume volume, Attr file, LogState content, long now) {
      this.volume = volume;
      this.file = file;
      this.content = content;
      isSnapshot = file.inode() != volume.row().log();
      grewNs = now;
    }

    long volumeId() {
      return volume.row().id();
    }

    LogBase base() {
      return LogBase.of(content.base());
    }

    /** The store that has its base, or is to absorb it; 0 if its volume needs one. */
    long store() {
      return content.newest().store() != 0
          ? content.newest().store()
          : volume.row().content().newest().store();
    }
  }

  private static final long RETRY_NS = Duration.ofMinutes(1).toNanos();
  private static final long MAX_RETRY_NS = Duration.ofHours(1).toNanos();

  final Catalog catalog;
  private Map<Long, Log> logs = Map.of();
  private Map<Long, List<Log>> byStore = Map.of();
  private Map<Long, Log> heads = Map.of();
  private Map<Long, VolumeReply.Store> stores = Map.of();

  Inventory(Catalog catalog) {
    this.catalog = catalog;
  }

  void update(List<VolumeReply.Volume> volumes, List<VolumeReply.Store> listed) {
    Map<Long, Log> present = new LinkedHashMap<>();
    heads = new LinkedHashMap<>();
    for (VolumeReply.Volume volume : volumes) {
      Log head = updated(volume, volume.row().name(), volume.log(), volume.row().content());
      heads.put(head.volumeId(), head);
      present.put(head.file.inode(), head);
      for (VolumeReply.Snapshot snapshot : volume.snapshots()) {
        if (snapshot.file().size() > 0 || snapshot.row().content().announced() != null) {
          present.put(
              snapshot.file().inode(),
              updated(
                  volume,
                  head.name + "@" + snapshot.row().name(),
                  snapshot.file(),
                  snapshot.row().content()));
        }
      }
    }
    logs = present;
    byStore = present.values().stream().collect(Collectors.groupingBy(Log::store));
    stores = new LinkedHashMap<>();
    listed.forEach(store -> stores.put(store.row().id(), store));
  }

  private Log updated(VolumeReply.Volume volume, String name, Attr file, LogState content) {
    long now = catalog.world.nanoTime();
    Log known = logs.get(file.inode());
    Log log =
        known != null && known.volumeId() == volume.row().id()
            ? known
            : new Log(volume, file, content, now);
    log.grewNs = log.file.size() == file.size() ? log.grewNs : now;
    log.volume = volume;
    log.name = name;
    log.file = file;
    log.content = content;
    return log;
  }

  /** The logs of all volumes, and those of the snapshots that have yet to be absorbed. */
  Collection<Log> logs() {
    return logs.values();
  }

  /**
   * Those of the {@link #logs} that belong to a store. The snapshots of a volume follow it, oldest
   * first.
   */
  List<Log> logsOf(long store) {
    return byStore.getOrDefault(store, List.of());
  }

  @Nullable Log head(long volume) {
    return heads.get(volume);
  }

  Map<Long, VolumeReply.Store> stores() {
    return stores;
  }

  /** The logs of the volumes that use a store themselves, or through a snapshot. */
  List<Log> members(long store) {
    return LongStream.of(Objects.requireNonNull(stores.get(store)).members())
        .mapToObj(heads::get)
        .filter(Objects::nonNull)
        .toList();
  }

  /** Each further failure of the same version doubles the wait. */
  void fail(Log log, Exception failure) {
    boolean again = log.failure != null && log.failedVersion == log.file.version();
    log.waitNs = again ? Math.min(MAX_RETRY_NS, 2 * log.waitNs) : RETRY_NS;
    log.failure = failure;
    log.failedVersion = log.file.version();
    log.retryNs = catalog.world.nanoTime() + log.waitNs;
  }

  boolean isFailing(Log log) {
    return log.failure != null && catalog.world.nanoTime() - log.retryNs < 0;
  }
}
