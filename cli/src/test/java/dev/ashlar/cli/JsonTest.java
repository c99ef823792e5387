package dev.ashlar.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class JsonTest {
  private record Inner(int[] numbers, List<String> names) {}

  private record Outer(long id, boolean yes, Inner inner, Thread.State state) {}

  @Test
  void writesRecords() {
    Outer value =
        new Outer(
            Long.MIN_VALUE, true, new Inner(new int[] {1, 2}, List.of("a", "b")), Thread.State.NEW);
    assertEquals(
        "{\"id\":-9223372036854775808,\"yes\":true,\"inner\":{\"numbers\":[1,2],\"names\":[\"a\",\"b\"]},\"state\":\"NEW\"}",
        Json.compact(value));
  }

  @Test
  void escapesText() {
    assertEquals("\"a\\\"\\\\\\n\\u0001ä😀\\ud800\"", Json.compact("a\"\\\n\u0001ä😀\ud800"));
  }

  @Test
  void preservesMapOrderAndWritesNull() {
    Map<String, Object> map = new LinkedHashMap<>();
    map.put("z", 1.5);
    map.put("a", List.of());
    assertEquals("{\"z\":1.5,\"a\":[]}", Json.compact(map));
    assertEquals("null", Json.compact(null));
    assertEquals("null", Json.compact(Double.NaN));
  }

  @Test
  void escapesTerminalControls() {
    assertEquals(
        "\"\\u009b\\u202e\\u0085\"", Json.pretty("" + (char) 0x9b + (char) 0x202e + (char) 0x85));
  }

  @Test
  void keepsNumberArraysOnOneLine() {
    assertEquals("{\n  \"a\": [1, 2]\n}", Json.pretty(Map.of("a", new long[] {1, 2})));
  }

  @Test
  void printingEqualsTheRenderedText() throws Exception {
    Object value =
        Collections.nCopies(2_000, new Inner(new int[] {1}, List.of("😀\n" + (char) 0x9b)));
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    Json.printPretty(value, new PrintStream(printed, false, StandardCharsets.UTF_8));
    assertEquals(Json.pretty(value) + "\n", printed.toString(StandardCharsets.UTF_8));
  }

  @Test
  void indents() {
    assertEquals(
        "{\n  \"numbers\": [],\n  \"names\": [\n    \"a\"\n  ]\n}",
        Json.pretty(new Inner(new int[0], List.of("a"))));
  }

  @Test
  void rejectsInvalidJson() {
    assertThrows(IllegalArgumentException.class, () -> Json.compact(new Object()));
  }
}
