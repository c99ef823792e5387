package dev.ashlar.master.store;

import dev.ashlar.linux.BootId;
import dev.ashlar.linux.LocalFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The empty files beside {@code data.mdb} that say how far it can be trusted.
 *
 * <p>Releases up to 0.3.0 did not sync their commits, and trust a store only while the file {@code
 * boot} has the machine's boot id. Without that file they delete the whole directory. So {@code
 * synced} cannot survive a run of such a release.
 */
final class StoreMarkers {
  private static final Logger LOG = LoggerFactory.getLogger(StoreMarkers.class);
  private static final String BOOT = "boot";
  private static final String SYNCED = "synced";
  private static final String SUSPECT = "suspect";

  private StoreMarkers() {}

  static boolean trusted(Path dir) throws IOException {
    Path boot = dir.resolve(BOOT);
    return Files.isRegularFile(dir.resolve(SYNCED))
        || (Files.exists(boot) && Files.readString(boot).equals(BootId.read()));
  }

  /** To be called before the first sync, so that a store is not trusted if that fails. */
  static void forgetBoot(Path dir) throws IOException {
    Files.deleteIfExists(dir.resolve(BOOT));
  }

  /** The data file is synced, and every commit from now on will be. */
  static void markSynced(Path dir) throws IOException {
    Path marker = dir.resolve(SYNCED);
    if (!Files.exists(marker)) {
      LocalFiles.sync(dir);
      Files.createFile(marker);
      LocalFiles.sync(dir);
      LocalFiles.syncParent(dir);
    }
  }

  /**
   * Makes the next start rebuild the store. After a failed sync, cached pages may never reach the
   * disk.
   */
  static void distrust(Path dir) {
    try {
      Files.deleteIfExists(dir.resolve(SYNCED));
      LocalFiles.sync(dir);
    } catch (IOException e) {
      LOG.warn("Cannot mark the store {} for rebuilding: {}", dir, e.toString());
    }
  }

  /** Records that damage was seen, so that the next start verifies the whole store first. */
  static void markSuspect(Path dir) {
    try {
      Files.write(dir.resolve(SUSPECT), new byte[0]);
      LocalFiles.sync(dir);
    } catch (IOException e) {
      LOG.warn("Cannot mark the store {} as damaged: {}", dir, e.toString());
    }
  }

  static boolean suspect(Path dir) {
    return Files.exists(dir.resolve(SUSPECT));
  }

  static void clearSuspect(Path dir) throws IOException {
    Files.deleteIfExists(dir.resolve(SUSPECT));
  }
}
