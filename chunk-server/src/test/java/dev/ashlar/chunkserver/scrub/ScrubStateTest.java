package dev.ashlar.chunkserver.scrub;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.scrub.ScrubPace.Reason;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.testing.Fuzz;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ScrubStateTest {
  private static final long NOW = 1_000;

  private final Fuzz fuzz = new Fuzz(128 << 10);

  @Test
  void readsTheStateOfEveryRelease(@TempDir Path dir) throws IOException {
    String pass = "start=100 chunk=5 version=2 index=1 done=77 waiting=false last=50 request=9";
    BlockKey block = new BlockKey(5, 2, 1);
    assertEquals(
        new ScrubState(
            new ScrubState.Pass(Reason.PERIOD, 100, block, 77, false), 50, 9, 0, List.of()),
        load(dir, pass, ""));
    assertEquals(
        new ScrubState.Pass(Reason.REQUEST, 200, new BlockKey(3, 1, 0), 7, false),
        load(
                dir,
                pass
                    + " search-start=200 search-chunk=3 search-version=1 search-index=0 search-done=7 search-again=false search-requested=true",
                "")
            .pass());
    assertEquals(
        new ScrubState(
            new ScrubState.Pass(Reason.DAMAGE, 100, block, 77, false),
            50,
            9,
            100,
            List.of(block, new BlockKey(6, 1, 0))),
        load(dir, pass + " reason=DAMAGE early=100", "damaged=5/2/1 6/1/0"));
    assertEquals(50, ScrubState.load(dir, 50).pass().startMs(), "The clock was set back");
    assertEquals(ScrubState.fresh(NOW), load(dir, "start=never", ""));
  }

  private static ScrubState load(Path dir, String words, String line) throws IOException {
    Files.writeString(dir.resolve(ScrubState.FILE), words.replace(' ', '\n') + "\n" + line);
    return ScrubState.load(dir, NOW);
  }

  /** With a corrupt state file, the scrub either resumes or starts a new round. */
  @Test
  void corruptStateFileNeverStopsTheScrub(@TempDir Path dir) throws IOException {
    BlockKey block = new BlockKey(5, 2, 1);
    ScrubState state =
        ScrubState.fresh(100)
            .started(Reason.DAMAGE, 1, 200)
            .checked(block, 3)
            .withDamaged(List.of(block));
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
                  assertTrue(read.pass().startMs() <= NOW, read::toString);
                  return read;
                }));
  }
}
