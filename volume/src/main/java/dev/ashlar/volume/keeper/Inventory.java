package dev.ashlar.volume.keeper;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.volume.files.BaseNotice;
import dev.ashlar.volume.files.Inode;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.files.StoreName;
import dev.ashlar.volume.files.VolumeDirectory;
import dev.ashlar.volume.log.LogBase;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The listing of the volume directory from which the volume-cleaner job derives its work. Each
 * volume and each snapshot there is a <i>log</i>: a file of changes to a <i>base</i>, which is a
 * state in the store that the volume shares with its snapshots and clones. The bases tell the job
 * which states are still needed.
 *
 * <p>A log records its base in its last footer, which is read only when it is needed and has
 * changed. For one thread.
 */
final class Inventory {
  /** What a log is to the job. */
  enum Role {
    VOLUME,
    SNAPSHOT,
    /** A file that a command is working on, or one of a removed volume. It only keeps its base. */
    UNFINISHED
  }

  /** A log, which is the same object in all listings. */
  static final class Log {
    String name = "";
    String volume = "";
    Role role = Role.UNFINISHED;
    Attr file;

    /** When its length last changed. */
    long grewNs;

    /** Why it cannot be read or absorbed, and when to try again. */
    @Nullable Exception failure;

    private long retryNs;
    private long waitNs;
    private long failedVersion;

    private @Nullable LogBase base;
    private long baseVersion = -1;

    private Log(Attr file, long now) {
      this.file = file;
      grewNs = now;
    }

    /** The base at the last reading; {@link LogBase#NONE} if it could not be read. */
    LogBase base() {
      return base == null ? LogBase.NONE : base;
    }

    boolean hasKnownBase() {
      return base != null;
    }

    boolean isUnabsorbedSnapshot() {
      return role == Role.SNAPSHOT && !LogHead.isStub(file.size());
    }
  }

  private static final int CONFIRM_ATTEMPTS = 4;
  private static final long RETRY_NS = Duration.ofMinutes(1).toNanos();
  private static final long MAX_RETRY_NS = Duration.ofHours(1).toNanos();

  private final AshlarFileSystem fs;
  private final World world;
  private Map<String, Log> logs = Map.of();
  private Map<String, List<Log>> byVolume = Map.of();
  private Map<Long, List<VolumeDirectory.Link>> byStore = Map.of();
  private Map<String, Set<Long>> storesByVolume = Map.of();

  private VolumeDirectory directory;
  private long version;

  Inventory(VolumeDirectory directory) {
    this.directory = directory;
    fs = directory.fs();
    world = directory.world();
  }

  VolumeDirectory directory() {
    return directory;
  }

  /** The version that the directory had before it was last listed. */
  long version() {
    return version;
  }

  /**
   * @param listed the directory before it was listed
   */
  void update(Attr listed, List<MasterReply.Entry> entries) {
    directory = new VolumeDirectory(fs, world, listed.inode());
    version = listed.version();
    Map<String, Log> present = new LinkedHashMap<>();
    byVolume = new LinkedHashMap<>();
    byStore = new LinkedHashMap<>();
    storesByVolume = new HashMap<>();
    for (MasterReply.Entry entry : entries) {
      VolumeDirectory.Link.of(entry).ifPresent(this::add);
      if (!VolumeFiles.isReserved(entry.name()) && entry.attr().nodeType() == NodeType.FILE) {
        Log log = updated(entry);
        present.put(entry.name(), log);
        byVolume.computeIfAbsent(log.volume, _ -> new ArrayList<>()).add(log);
      }
    }
    logs = present;
  }

  private void add(VolumeDirectory.Link link) {
    byStore.computeIfAbsent(link.name().store(), _ -> new ArrayList<>()).add(link);
    if (link.name().kind() == StoreName.Kind.INDEX) {
      storesByVolume
          .computeIfAbsent(link.name().volume(), _ -> new TreeSet<>())
          .add(link.name().store());
    }
  }

  private Log updated(MasterReply.Entry entry) {
    Log log = logs.get(entry.name());
    if (log == null || log.file.inode() != entry.attr().inode()) {
      log = new Log(entry.attr(), world.nanoTime());
    }
    log.grewNs = log.file.size() == entry.attr().size() ? log.grewNs : world.nanoTime();
    log.file = entry.attr();
    log.name = entry.name();
    boolean temporary = log.name.startsWith(VolumeFiles.TEMPORARY_PREFIX);
    String[] parts = log.name.split("@", 2);
    log.volume = VolumeFiles.volumeOf(log.name);
    log.role =
        temporary
                || !SnapshotNames.isValid(log.volume)
                || (parts.length > 1 && parts[1].equals(ReceiveMarker.NAME))
            ? Role.UNFINISHED
            : parts.length > 1 ? Role.SNAPSHOT : Role.VOLUME;
    return log;
  }

  Collection<Log> logs() {
    return logs.values();
  }

  Set<String> volumes() {
    return byVolume.keySet();
  }

  List<Log> logsOf(String volume) {
    return byVolume.getOrDefault(volume, List.of());
  }

  @Nullable Log head(String volume) {
    Log log = logs.get(volume);
    return log != null && log.role == Role.VOLUME ? log : null;
  }

  Set<Long> stores() {
    return byStore.keySet();
  }

  List<VolumeDirectory.Link> links(long store) {
    return byStore.getOrDefault(store, List.of());
  }

  /** The stores whose index is linked under a volume's name. */
  Set<Long> storesOf(String volume) {
    return storesByVolume.getOrDefault(volume, Set.of());
  }

  /** The store that absorbs the logs of a volume that have no base yet; 0 if it has none. */
  long homeOf(String volume) {
    Log head = head(volume);
    Set<Long> stores = storesOf(volume);
    return head != null && (head.base().hasData() || stores.contains(head.base().store()))
        ? head.base().store()
        : stores.stream().findFirst().orElse(0L);
  }

  /**
   * Reads the bases that are not known. That of a volume changes only when the job asks for it, and
   * reading it interrupts the writer, so it is read again only by {@link #refresh}.
   */
  void readBases(Collection<Log> wanted) throws AshlarException {
    for (Log log : wanted) {
      if (log.role != Role.VOLUME || !log.hasKnownBase()) {
        refresh(log);
      }
    }
  }

  void refresh(Log log) throws AshlarException {
    if (log.baseVersion == log.file.version() || (!log.hasKnownBase() && isFailing(log))) {
      return;
    }
    boolean known = log.hasKnownBase();
    try {
      log.base = LogHead.read(fs, world, log.file.inode()).base();
    } catch (AshlarException e) {
      if (Retry.isOutage(e)) {
        throw e;
      }
      log.base = isWithoutBase(log, e) ? LogBase.NONE : baseOfLostStub(log, e);
      if (log.base == null) {
        fail(log, e);
        return;
      }
    }
    log.baseVersion = log.file.version();
    log.failure = known ? log.failure : null;
  }

  /** The notice of an absorbed snapshot repeats its base. Returns null for other logs. */
  private @Nullable LogBase baseOfLostStub(Log log, AshlarException failure)
      throws AshlarException {
    return failure.code() == ErrorCode.DATA_LOST
            && log.role == Role.SNAPSHOT
            && !log.isUnabsorbedSnapshot()
        ? BaseNotice.readState(fs, new Inode(log.file.inode()), log.file.size())
            .map(BaseNotice::base)
            .orElse(null)
        : null;
  }

  /** A log with a damaged end may be repaired, so the data that it may need must stay. */
  private boolean isWithoutBase(Log log, AshlarException failure) {
    return failure.code() == ErrorCode.NOT_FOUND
        || (failure.code() == ErrorCode.CORRUPT
            && (log.role == Role.UNFINISHED || storesOf(log.volume).isEmpty()));
  }

  /** Each further failure of the same version doubles the wait. */
  void fail(Log log, Exception failure) {
    boolean again = log.failure != null && log.failedVersion == log.file.version();
    log.waitNs = again ? Math.min(MAX_RETRY_NS, 2 * log.waitNs) : RETRY_NS;
    log.failure = failure;
    log.failedVersion = log.file.version();
    log.retryNs = world.nanoTime() + log.waitNs;
  }

  boolean isFailing(Log log) {
    return log.failure != null && world.nanoTime() - log.retryNs < 0;
  }

  /**
   * Reads the bases of all logs, lists the directory again, and returns whether no log that may use
   * a store has escaped. A new log gets its base from one that exists. So if every log of one
   * moment has been read before, every later log descends from one whose base is known.
   */
  boolean confirm(long store) throws AshlarException {
    for (int attempt = 0; attempt < CONFIRM_ATTEMPTS; attempt++) {
      readBases(logs());
      for (Log log : logs()) {
        if (log.role == Role.VOLUME
            && (attempt == 0 ? isMember(log, store) : !isRead(log, store))) {
          refresh(log);
        }
      }
      if (listAgain()
          && logs().stream().noneMatch(log -> mayUse(log, store) && !isRead(log, store))) {
        return true;
      }
    }
    return false;
  }

  /** Returns whether the listing is that of one moment. */
  private boolean listAgain() throws AshlarException {
    Attr before = fs.getattr(directory.inode());
    update(before, directory.entries(""));
    return directory.version() == version;
  }

  /** A volume gets the links of a store while its new log is unfinished, or is its only file. */
  private boolean mayUse(Log log, long store) {
    Set<Long> stores = storesOf(log.volume);
    return log.role != Role.SNAPSHOT || stores.isEmpty() || stores.contains(store);
  }

  private boolean isMember(Log log, long store) {
    return storesOf(log.volume).contains(store);
  }

  /**
   * A volume changes its base only as the job tells it, unless it is just being given the store. A
   * log that cannot be read keeps everything of its stores.
   */
  private boolean isRead(Log log, long store) {
    if (!log.hasKnownBase()) {
      return isFailing(log);
    }
    boolean settled = !log.base().hasData() || log.base().store() == store || !isMember(log, store);
    return log.baseVersion == log.file.version() || (log.role == Role.VOLUME && settled);
  }
}
