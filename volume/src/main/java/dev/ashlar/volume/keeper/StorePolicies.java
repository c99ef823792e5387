package dev.ashlar.volume.keeper;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.catalog.Catalog;
import java.util.Comparator;
import java.util.List;

/** Gives the files of a store the strongest redundancy policy of the volumes that use it. */
record StorePolicies(Inventory inventory, VolumeReply.Store store) {
  /**
   * More lost disks count first, then fewer disks that a stripe depends on, and then faster disks.
   */
  private static final Comparator<Policy> STRENGTH =
      Comparator.comparingInt(Policy::m)
          .thenComparing(Policy::k, Comparator.reverseOrder())
          .thenComparing(Policy::ssd)
          .thenComparing(Policy::toString);

  /** Call while the store is closed. */
  void follow() throws AshlarException {
    List<Inventory.Log> members = inventory.members(store.row().id());
    Policy wanted =
        members.stream()
            .map(member -> Policy.parse(member.file.policy()))
            .max(STRENGTH)
            .orElse(null);
    Catalog catalog = inventory.catalog;
    for (VolumeReply.StoreFile each : store.files()) {
      Policy present = Policy.parse(each.file().policy());
      if (wanted != null
          && each.row().kind() != StoreFileRow.Kind.LOG
          && !wanted.equals(present)
          && (wanted.m() >= present.m() || !hasLock(members))) {
        Calls.attempt(
            () -> catalog.fs.setPolicy(each.file().inode(), wanted.toString()),
            ErrorCode.NOT_FOUND,
            ErrorCode.PERMISSION); // a locked snapshot of a directory has the file
      }
    }
  }

  private boolean hasLock(List<Inventory.Log> members) throws AshlarException {
    for (Inventory.Log member : members) {
      if (inventory.catalog.protections(member.name + "@").values().stream()
          .anyMatch(protection -> protection.lockedUntilMs() > 0)) {
        return true;
      }
    }
    return false;
  }
}
