package dev.ashlar.master.backup;

import dev.ashlar.linux.AtomicFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Keeps a directory that a recovery replaces, under a name with which no master starts. */
public final class KeptDirectory {
  private KeptDirectory() {}

  /** Renames the directory, and returns its new path. */
  public static Path keep(Path dir) throws IOException {
    Path kept = dir.resolveSibling(dir.getFileName() + ".before-recovery");
    for (int number = 2; Files.exists(kept); number++) {
      kept = dir.resolveSibling(dir.getFileName() + ".before-recovery-" + number);
    }
    AtomicFile.rename(dir, kept);
    return kept;
  }
}
