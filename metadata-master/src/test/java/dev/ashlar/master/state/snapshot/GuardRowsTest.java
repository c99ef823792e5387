package dev.ashlar.master.state.snapshot;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.state.table.Encoding;
import dev.ashlar.master.state.table.MaxLock;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.SecurityReply;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

/** The stored rows that limit locks, and that list credentials. */
class GuardRowsTest {
  private static <T extends Record> void assertStored(String hex, T row) {
    assertEquals(hex, HexFormat.of().formatHex(RecordCodec.encode(row)));
    assertEquals(row, Encoding.decode(row.getClass(), HexFormat.of().parseHex(hex)));
  }

  @Test
  void rowsOfLevel6KeepTheirForm() {
    assertStored("0780e0e5a401d00f", new MaxLock(172_800_000, 1_000));
    assertStored("0cd00f06046e6f6e65a01f0001", new Schedules.Row(1_000, 3, "none", 2_000, 0, true));
    assertStored(
        "14016e06636c69656e74072d2d7569642037020406",
        new SecurityReply.SeenCredential("n", "client", "--uid 7", 1, 2, 3));
  }
}
