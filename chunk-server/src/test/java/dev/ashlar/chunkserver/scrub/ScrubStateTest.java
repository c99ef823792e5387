package dev.ashlar.chunkserver.scrub;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.scrub.ScrubState.FullPass;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.testing.Fuzz;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ScrubStateTest {
  private static final long NOW = 1_000;

  private final Fuzz fuzz = new Fuzz(128 << 10);

  /** With a corrupt state file, the scrub either resumes or starts a new round. */
  @Test
  void corruptStateFileNeverStopsTheScrub(@TempDir Path dir) throws IOException {
    BlockKey block = new BlockKey(5, 2, 1);
    ScrubState state =
        ScrubState.fresh(100).checked(block, 77).with(FullPass.from(200).checked(block, 3));
    state.save(dir);
    assertEquals(state, ScrubState.load(dir, NOW));
    Path file = dir.resolve(ScrubState.FILE);
    byte[] good = Files.readAllBytes(file);
    fuzz.rounds(
        1_000,
        1_000,
        () ->
            fuzz.change(
                good,
                bytes -> {
                  Files.write(file, bytes);
                  ScrubState read = ScrubState.load(dir, NOW);
                  assertTrue(read.startMs() <= NOW, read::toString);
                  return read;
                }));
  }
}
