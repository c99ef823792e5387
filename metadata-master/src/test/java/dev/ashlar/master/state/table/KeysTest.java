package dev.ashlar.master.state.table;

import static org.junit.jupiter.api.Assertions.assertNull;

import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import org.junit.jupiter.api.Test;

class KeysTest {
  @Test
  void tablesHaveDistinctNumbers() {
    Map<String, Keys.Table> tables = new HashMap<>();
    for (Keys.Table table : Keys.Table.values()) {
      assertNull(tables.put(HexFormat.of().formatHex(table.key()), table), table::name);
    }
  }
}
