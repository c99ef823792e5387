package dev.ashlar.volume.lifecycle;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.access.KeptVolumeNames;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.files.BaseNotice;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.lease.LeaseAcquirer;
import dev.ashlar.volume.lease.LeasedLog;
import dev.ashlar.volume.previous.PreviousRelease;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps removed volumes with their snapshots for as long as the {@link KeepPolicy} allows. A
 * removal renames the volume to one of the {@link KeptVolumeNames}, so it copies nothing, and frees
 * the name. Thread-safe.
 */
public final class KeptVolumes {
  private static final Logger LOG = LoggerFactory.getLogger(KeptVolumes.class);

  /** The cluster's time of the removal in milliseconds, a space, and the former name. */
  private static final String REMOVED = "system.volume.removed";

  private static final Pattern RECORD = Pattern.compile("(\\d{1,15}) (\\S+)");
  private static final String ACTION = "remove it";

  private final Catalog catalog;
  private final LeaseAcquirer leases;
  private final Renamer renamer;
  private final Remover remover;

  /** The volumes whose removal {@link #expire} has seen complete, by their internal names. */
  private final Map<String, KeptVolume> settled = new ConcurrentHashMap<>();

  public KeptVolumes(Catalog catalog, LeaseAcquirer leases) {
    this.catalog = catalog;
    this.leases = leases;
    renamer = new Renamer(catalog, leases);
    remover = new Remover(catalog, leases);
  }

  /** Removes a detached volume and keeps it. Fails, and changes nothing, if it cannot be kept. */
  public KeptVolume remove(VolumeRef name, long inode, boolean withSnapshots)
      throws AshlarException {
    Credentials credentials = catalog.fs.credentials();
    PeerIdentity sender = credentials == null ? null : credentials.identity();
    try (LeasedLog log = leases.acquireUnused(name, inode, LeaseAcquirer.DETACH_WAIT)) {
      if (sender != null
          && sender.volume() != null
          && PreviousRelease.deniesKeptVolumes(catalog.fs)) {
        throw KeepPolicy.refusal(
            ErrorCode.UNSUPPORTED_VERSION,
            name,
            "credentials for a volume need 'ashlar upgrade' for that",
            ACTION);
      }
      new KeepPolicy(catalog).requireKeepable(name, catalog.fs.getattr(inode), ACTION);
      var _ = remover.prepare(log, name, withSnapshots);
      VolumeRef stored =
          new VolumeRef(KeptVolumeNames.create(sender, catalog.world.secure().nextLong()), "");
      Instant now = catalog.fs.admin().trustedTime();
      log.guard(name)
          .run(() -> catalog.setAttribute(inode, REMOVED, now.toEpochMilli() + " " + name));
      renamer.move(log, name, stored);
      return new KeptVolume(
          name.volume(), KeptVolumeNames.idOf(stored.volume()), now, stored, inode);
    }
  }

  /** The kept volumes that these credentials can bring back, oldest first. */
  public List<KeptVolume> list() throws AshlarException {
    List<KeptVolume> kept = new ArrayList<>();
    for (MasterReply.Entry entry : catalog.entries(KeptVolumeNames.PREFIX)) {
      if (isKept(entry)) {
        kept.add(describe(entry));
      }
    }
    kept.sort(Comparator.comparing(KeptVolume::removed));
    return kept;
  }

  private static boolean isKept(MasterReply.Entry entry) {
    return KeptVolumeNames.matches(entry.name()) && entry.attr().type() == FileType.FILE;
  }

  /** A copy of the directory may lack the attribute. Such a volume is listed under its ID. */
  private KeptVolume describe(MasterReply.Entry entry) throws AshlarException {
    long inode = entry.attr().inode();
    String id = KeptVolumeNames.idOf(entry.name());
    Matcher text = RECORD.matcher(catalog.attribute(inode, REMOVED).orElse(""));
    boolean known = text.matches() && SnapshotNames.isValid(text.group(2));
    return new KeptVolume(
        known ? text.group(2) : id,
        id,
        known
            ? Instant.ofEpochMilli(Long.parseLong(text.group(1)))
            : Instant.EPOCH.plusNanos(entry.attr().changedNs()),
        new VolumeRef(entry.name(), ""),
        inode);
  }

  /** Brings a volume back under a free name, with its snapshots and its schedule. */
  public void undelete(KeptVolume volume, VolumeRef name) throws AshlarException {
    name.requireVolume();
    renamer.requireFree(name);
    try (LeasedLog log =
        leases.acquireUnused(volume.storedAs(), volume.inode(), LeaseAcquirer.TAKEOVER_WAIT)) {
      dropPendingBase(log);
      renamer.move(log, volume.storedAs(), name);
      dropPendingBase(log); // the job may have worked from a listing that still had the volume
      log.guard(name).run(() -> catalog.removeAttribute(volume.inode(), REMOVED));
    }
  }

  /**
   * The store releases a base that it had only announced to a volume once that volume is removed.
   */
  private void dropPendingBase(LeasedLog log) throws AshlarException {
    Optional<BaseNotice> notice = BaseNotice.read(catalog.fs, log.inode());
    if (notice.isPresent()) {
      LogHead head = LogHead.read(catalog.fs, catalog.world, log.inode());
      if (notice.get().appliesTo(head.base(), head.bytes())) {
        catalog.removeAttribute(log.inode(), BaseNotice.ATTRIBUTE);
      }
    }
  }

  /** Frees the space of a kept volume now. */
  public void discard(KeptVolume volume) throws AshlarException {
    remover.removeVolume(volume.storedAs(), volume.inode(), true);
  }

  /** Removes the volumes of a listing that are due, and finishes the moves of killed commands. */
  public void expire(List<MasterReply.Entry> listing) throws AshlarException {
    Set<String> present = new HashSet<>();
    Set<String> withSnapshots = new TreeSet<>();
    Instant now = null;
    for (MasterReply.Entry entry : listing) {
      if (isKept(entry)) {
        present.add(entry.name());
        now = now == null ? catalog.fs.admin().trustedTime() : now;
        expire(entry, now);
      } else if (entry.name().startsWith(KeptVolumeNames.PREFIX)
          && !VolumeFiles.isReserved(entry.name())) {
        withSnapshots.add(VolumeFiles.volumeOf(entry.name()));
      }
    }
    settled.keySet().retainAll(present);
    for (String name : withSnapshots) {
      if (!present.contains(name) && KeptVolumeNames.matches(name)) {
        tolerating(name, () -> renamer.requireFinished(new VolumeRef(name, "")));
      }
    }
  }

  private void expire(MasterReply.Entry entry, Instant now) throws AshlarException {
    tolerating(
        entry.name(),
        () -> {
          KeptVolume volume = settled.get(entry.name());
          if (volume == null) {
            volume = describe(entry);
            if (catalog.fs.leaseHolder(volume.inode()).isPresent()) {
              return; // its removal is under way
            }
            renamer.finish(volume.inode(), volume.storedAs());
            settled.put(entry.name(), volume);
          }
          if (new KeepPolicy(catalog).isDue(entry.attr(), volume.removed(), now)) {
            discard(volume);
            LOG.info(
                "Freed the volume {}, which was removed at {}", volume.name(), volume.removed());
          }
        });
  }

  /** One volume must not stop the job. The next round tries again. */
  private static void tolerating(String name, Calls.Action<AshlarException> step)
      throws AshlarException {
    try {
      step.run();
    } catch (AshlarException e) {
      if (Retry.isOutage(e)) {
        throw e;
      }
      LOG.debug("The removed volume {} has to wait: {}", name, e.getMessage());
    }
  }
}
