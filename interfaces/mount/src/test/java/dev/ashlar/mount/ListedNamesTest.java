package dev.ashlar.mount;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

final class ListedNamesTest {
  private static String name(int number) {
    return 100_000 + number + "x".repeat(number % 240);
  }

  @Test
  void keepsEachNameOnceEvenAfterSpilling() throws IOException {
    List<String> names = IntStream.range(0, 30_000).mapToObj(ListedNamesTest::name).toList();
    try (ListedNames listed = new ListedNames()) {
      for (int pass = 0; pass < 2; pass++) {
        for (String name : names) {
          listed.add(name);
        }
      }
      List<String> seen = new ArrayList<>();
      assertNull(listed.find(name -> !seen.add(name)));
      assertEquals(names, seen);
      assertEquals(name(6), listed.find(name(6)::equals));
    }
  }
}
