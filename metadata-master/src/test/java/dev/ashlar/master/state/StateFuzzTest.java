package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.state.table.Encoding;
import dev.ashlar.master.state.table.Rows;
import dev.ashlar.master.store.StoreException;
import dev.ashlar.protocol.message.DecodeException;
import dev.ashlar.protocol.message.RecordCodec;
import dev.ashlar.testing.Fuzz;
import dev.ashlar.testing.RandomRecords;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Every row and every log command, with random components found by reflection, changed: read, or
 * refused by the exception that says so, in bounded time and memory.
 */
final class StateFuzzTest {
  private final Fuzz fuzz = new Fuzz(StateFuzzTest.class, 64 << 10);
  private final RandomRecords records = new RandomRecords(fuzz.seed());

  @Test
  void changedRowsAndCommands() {
    rounds(400);
  }

  @Test
  @Tag("slow")
  void manyChangedRowsAndCommands() {
    rounds(5_000 * Integer.getInteger("ashlar.rounds", 10));
  }

  private void rounds(int count) {
    List<Class<?>> rows =
        Arrays.stream(Rows.class.getDeclaredClasses()).filter(Class::isRecord).toList();
    List<Class<?>> commands = RandomRecords.members(LogCommand.class);
    assertTrue(rows.size() > 10 && commands.size() > 10);
    fuzz.rounds(
        count,
        500,
        () -> {
          for (Class<?> row : rows) {
            fuzz.change(
                RecordCodec.encode(records.record(row)),
                bytes -> Encoding.decode(row.asSubclass(Record.class), bytes),
                StoreException.class);
          }
          for (Class<?> command : commands) {
            fuzz.change(
                RecordCodec.encodeTagged(records.record(command)),
                bytes -> RecordCodec.decodeTagged(LogCommand.class, bytes),
                DecodeException.class);
          }
        });
  }
}
