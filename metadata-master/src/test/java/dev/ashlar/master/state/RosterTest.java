package dev.ashlar.master.state;

import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.protocol.ErrorCode;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The replicated list of masters. */
final class RosterTest {
  /** An overlong name must not crash every master whenever its log entry is applied. */
  @Test
  void overlongNameMatchesNoMaster(@TempDir Path dir) {
    try (StateFixture w = new StateFixture(StoreKind.LMDB.open(dir), "mirror-1")) {
      String name = "x".repeat(600);
      StateFixture.refused(ErrorCode.NOT_FOUND, w.apply(new LogCommand.RetireMaster(name)));
      StateFixture.refused(
          ErrorCode.INVALID, w.apply(new LogCommand.RegisterMaster(name, 1, "r:1", "c:1")));
    }
  }
}
