package dev.ashlar.master.state;

import static dev.ashlar.master.state.StateFixture.refused;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;

import dev.ashlar.master.store.LmdbStore;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.testing.RandomRecords;
import dev.ashlar.testing.Seed;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Sends names that do not fit into a key of the real store. An exception in a command would stop
 * every master, and again at each start, because the command is in the log.
 */
final class LongNamesTest {
  private StateFixture w;
  private long directory;
  private long file;

  @BeforeEach
  void createTreeWithSnapshot(@TempDir Path dir) {
    w = new StateFixture(new LmdbStore(dir.resolve("live"), 256L << 20), "rs-2-1").withGroup();
    directory = w.mkdir(Attr.ROOT, "d");
    file = w.touch(directory, "f");
    assertInstanceOf(
        TreeReply.SnapshotPage.class,
        w.ask(new TreeCommand.CreateSnapshot(directory, "s", 1, false, 0)));
  }

  @AfterEach
  void close() {
    w.close();
  }

  @Test
  void demotionToARoundWithALongNameIsRefused() {
    refused(ErrorCode.NOT_FOUND, w.ask(new TreeCommand.Demote(directory, "x".repeat(600), "job")));
  }

  /** The lengths near 500 fit into some keys, but not into those that are derived from them. */
  @ParameterizedTest
  @ValueSource(ints = {256, 485, 492, 500, 508, 3_000})
  @Tag("extended")
  void everyCommandGetsAnAnswer(int length) {
    String name = "x".repeat(length);
    RandomRecords random =
        new RandomRecords(
            Seed.random().nextLong(),
            0L,
            Attr.ROOT,
            directory,
            file,
            "f",
            "s",
            name,
            name.substring(2) + "@s",
            "user." + name.substring(5));
    for (int round = 0; round < 150 * Seed.rounds(1); round++) {
      for (Class<?> type : RandomRecords.members(Command.class)) {
        if (type != Command.CloseSession.class) {
          Command command = (Command) random.record(type);
          w.nowNs++;
          assertDoesNotThrow(() -> w.ask(command), type.getSimpleName());
        }
      }
    }
  }
}
