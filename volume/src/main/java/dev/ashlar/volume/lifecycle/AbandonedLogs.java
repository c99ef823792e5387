package dev.ashlar.volume.lifecycle;

import dev.ashlar.client.Guard;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.volume.catalog.Catalog;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Removes the temporary logs of commands that were killed.
 *
 * <p>A running command holds the lease of one of its temporary files during every long step, so no
 * file of a volume counts as abandoned while one of them is leased. A paused process loses its
 * leases, and looks like a dead one. Its files therefore stay for a day, unless their space is
 * needed. All times are the cluster's.
 */
public record AbandonedLogs(Catalog catalog) {
  /** Longer than the gaps between the leases of a running command. */
  private static final Duration MIN_AGE = Duration.ofMinutes(1);

  private static final Duration MAX_AGE = Duration.ofDays(1);

  /** Examines the temporary files in a listing of the volume directory. */
  public void removeFrom(List<MasterReply.Entry> listing) throws AshlarException {
    Map<String, List<MasterReply.Entry>> byVolume = new TreeMap<>();
    for (MasterReply.Entry entry : listing) {
      if (entry.name().startsWith(VolumeFiles.TEMPORARY_PREFIX)) {
        byVolume
            .computeIfAbsent(VolumeFiles.volumeOf(entry.name()), _ -> new ArrayList<>())
            .add(entry);
      }
    }
    for (List<MasterReply.Entry> files : byVolume.values()) {
      remove(files);
    }
  }

  private void remove(List<MasterReply.Entry> entries) throws AshlarException {
    List<MasterReply.Entry> files =
        entries.stream().filter(entry -> entry.attr().type() == FileType.FILE).toList();
    Instant now = catalog.fs.admin().trustedTime();
    for (MasterReply.Entry file : files) {
      Duration age = Duration.between(Instant.EPOCH.plusNanos(file.attr().changedNs()), now);
      if (age.compareTo(MIN_AGE) < 0
          || (age.compareTo(MAX_AGE) < 0 && !new KeepPolicy(catalog).isShortOfSpace(file.attr()))
          || isInUse(file.attr())) {
        return;
      }
    }
    for (MasterReply.Entry file : files) {
      Guard unchanged = catalog.fs.guard().unchanged(file.attr());
      Calls.attempt(
          () -> {
            var _ = unchanged.attempt(() -> catalog.fs.unlink(catalog.directory(), file.name()));
          },
          ErrorCode.NOT_FOUND);
    }
  }

  /** A file that has gone since the listing shows that its command is running. */
  private boolean isInUse(Attr file) throws AshlarException {
    return Calls.orElse(
        () -> catalog.fs.leaseHolder(file.inode()).isPresent(), true, ErrorCode.NOT_FOUND);
  }
}
