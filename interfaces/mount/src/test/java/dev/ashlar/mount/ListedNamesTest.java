package dev.ashlar.mount;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.io.IOException;
import org.junit.jupiter.api.Test;

/** Tests the mapping from readdir positions to names. */
final class ListedNamesTest {
  private static String name(int number) {
    return number + "x".repeat(number % 240);
  }

  @Test
  void everyPositionMapsToItsNameEvenAfterSpilling() throws IOException {
    try (ListedNames listed = new ListedNames()) {
      long[] positions = new long[30_001];
      for (int i = 1; i < positions.length; i++) {
        positions[i] = listed.add(positions[i - 1], name(i));
      }
      for (int i = 1; i < positions.length; i++) {
        assertEquals(name(i), listed.at(positions[i]));
        assertEquals(positions[i], listed.add(positions[i - 1], name(i)));
      }
      assertEquals("new", listed.at(listed.add(positions[5], "new")));
      assertEquals(name(6), listed.at(positions[6]));
      assertNull(listed.at(Long.MAX_VALUE));
    }
  }
}
