package dev.ashlar.volume.keeper;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.volume.files.VolumeDirectory;

/**
 * Gives the files of a volume's store the redundancy policy and the owner of that volume. A clone
 * has hard links to these files, and a file with several links is left as it is.
 */
record StorePolicies(Inventory inventory, long store) {
  /** Call while the store is closed. */
  void follow() throws AshlarException {
    for (VolumeDirectory.Link link : inventory.links(store)) {
      Inventory.Log head = inventory.head(link.name().volume());
      if (head != null && link.name().isLinked() && link.file().links() == 1) {
        Calls.unlessMissing(
            link.file().inode(),
            () -> copyOwner(inventory.directory().fs(), head.file, link.file()));
      }
      if (head != null
          && link.name().isLinked()
          && link.file().links() == 1
          && !head.file.policy().equals(link.file().policy())
          && !wouldWeakenLock(head, link)) {
        Calls.attempt(
            () -> inventory.directory().fs().setPolicy(link.file().inode(), head.file.policy()),
            ErrorCode.NOT_FOUND,
            ErrorCode.PERMISSION); // a locked snapshot of a directory has the file
      }
    }
  }

  /** Credentials with a uid reach a volume by its mode, and must be able to read its store. */
  static void copyOwner(AshlarFileSystem fs, Attr volume, Attr file) throws AshlarException {
    int mode = volume.mode() & 0666;
    if (file.uid() != volume.uid() || file.gid() != volume.gid() || file.mode() != mode) {
      var _ =
          fs.setattr(file.inode(), AttrChange.NONE.uid(volume.uid()).gid(volume.gid()).mode(mode));
    }
  }

  private boolean wouldWeakenLock(Inventory.Log head, VolumeDirectory.Link link)
      throws AshlarException {
    VolumeDirectory directory = inventory.directory();
    return Policy.parse(head.file.policy()).m() < Policy.parse(link.file().policy()).m()
        && directory
            .fs()
            .snapshots()
            .protections(directory.inode(), head.volume + "@")
            .values()
            .stream()
            .anyMatch(protection -> protection.lockedUntilMs() > 0);
  }
}
