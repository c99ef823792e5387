package dev.ashlar.master.state;

import dev.ashlar.protocol.ErrorCode;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class RosterTest {
  /**
   * What is pasted by mistake must not end all masters at the entry that has it, at every start.
   */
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
