package dev.ashlar.master.backup;

import dev.ashlar.linux.LocalFiles;
import dev.ashlar.master.leader.metadata.StateApplier;
import dev.ashlar.master.state.MetadataState;
import dev.ashlar.master.store.LmdbStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Keeps scratch stores in a folder of the master's directory. */
public final class ScratchDirectory implements ScratchStores {
  private static final long MAX_MARGIN_BYTES = 1L << 30;

  private final Path masterDirectory;
  private final Path folder;
  private final LmdbStore live;
  private final long mapSizeBytes;

  /** Removes what an earlier process has left. */
  public ScratchDirectory(Path masterDirectory, LmdbStore live, long mapSizeBytes) {
    this.masterDirectory = masterDirectory;
    this.live = live;
    this.mapSizeBytes = mapSizeBytes;
    folder = masterDirectory.resolve("scratch");
    LocalFiles.discard(folder);
  }

  @Override
  public Scratch open() throws IOException {
    File space = masterDirectory.toFile();
    // The master may copy its store for a snapshot at the same time.
    long needed = 2 * live.size() + Math.min(MAX_MARGIN_BYTES, space.getTotalSpace() / 10);
    if (space.getUsableSpace() < needed) {
      throw new AshlarException(
          ErrorCode.NO_SPACE,
          "it needs %d MiB of free space in %s on the leader"
              .formatted(needed >> 20, masterDirectory));
    }
    Path own = Files.createTempDirectory(Files.createDirectories(folder), "store-");
    return new Scratch(
        new LmdbStore(own, mapSizeBytes),
        new StateApplier(new MetadataState()),
        () -> LocalFiles.discard(own));
  }
}
