package dev.ashlar.volume.catalog;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.PolicyStrength;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeReply;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.LongStream;

/** Gives the files of a store the strongest redundancy policy of the volumes that use it. */
public record StorePolicies(Catalog catalog) {

  /** Sets the policy of the files. Their data follows when it is re-encoded. */
  public void follow(VolumeReply.Store store, List<VolumeReply.Volume> members)
      throws AshlarException {
    Policy wanted =
        members.stream()
            .map(member -> Policy.parse(member.log().policy()))
            .max(PolicyStrength.ORDER)
            .orElse(null);
    for (VolumeReply.StoreFile each : store.files()) {
      Policy present = Policy.parse(each.file().policy());
      if (wanted != null
          && each.row().kind() != StoreFileRow.Kind.LOG
          && !wanted.equals(present)
          && (wanted.m() >= present.m() || !hasLock(members))) {
        trySet(each.file(), wanted);
      }
    }
  }

  /**
   * Passes a new policy of a volume on to its weaker snapshots, and to its store.
   *
   * @return the files besides its log that hold data of the volume or of its snapshots, with their
   *     policies afterwards
   */
  public List<Attr> passOn(long log) throws AshlarException {
    VolumeReply.Volume volume = catalog.row(log).orElse(null);
    if (volume == null) {
      return List.of();
    }
    Policy wanted = Policy.parse(volume.log().policy());
    Set<Long> stores = new TreeSet<>(List.of(volume.row().content().newest().store()));
    for (VolumeReply.Snapshot snapshot : catalog.snapshotsOf(volume.row().id())) {
      stores.add(snapshot.row().content().newest().store());
      if (volume.row().log() == log && wanted.m() > Policy.parse(snapshot.file().policy()).m()) {
        trySet(snapshot.file(), wanted);
      }
    }
    stores.remove(0L);
    // The snapshots come first, because the job moves their data into the store.
    List<Attr> files = new ArrayList<>();
    catalog.snapshotsOf(volume.row().id()).stream()
        .map(VolumeReply.Snapshot::file)
        .filter(file -> file.size() > 0 && Policy.parse(file.policy()).equals(wanted))
        .forEach(files::add);
    for (long id : stores) {
      VolumeReply.Store store = catalog.store(id);
      Set<Long> members = LongStream.of(store.members()).boxed().collect(Collectors.toSet());
      follow(
          store,
          catalog.rows().volumes().stream()
              .filter(each -> members.contains(each.row().id()))
              .toList());
      catalog.store(id).files().stream()
          .filter(each -> each.row().kind() != StoreFileRow.Kind.LOG)
          .forEach(each -> files.add(each.file()));
    }
    return files;
  }

  private void trySet(Attr file, Policy policy) throws AshlarException {
    Calls.attempt(
        () -> catalog.fs.setPolicy(file.inode(), policy.toString()),
        ErrorCode.NOT_FOUND,
        ErrorCode.PERMISSION); // a lock keeps it as it is
  }

  private boolean hasLock(List<VolumeReply.Volume> members) throws AshlarException {
    for (VolumeReply.Volume member : members) {
      if (catalog.protections(member.row().name() + "@").values().stream()
          .anyMatch(protection -> protection.lockedUntilMs() > 0)) {
        return true;
      }
    }
    return false;
  }
}
