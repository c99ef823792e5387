package dev.ashlar.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.client.internal.batch.PackWriter;
import java.util.List;
import org.junit.jupiter.api.Test;

class ConfigAndPathsTest {
  @Test
  void pathsAreNormalized() {
    assertEquals("/a/b", Paths.normalize("//a/./b/"));
    assertEquals("/", Paths.normalize(""));
    assertEquals("b", Paths.name("/a/b"));
    assertEquals("/a", Paths.parent("/a/b"));
    assertEquals("/", Paths.parent("/a"));
    assertEquals("/", Paths.parent("/"));
  }

  @Test
  void badAddressesAreExplained() {
    assertThrows(IllegalArgumentException.class, () -> ClientConfig.of("localhost"));
    assertThrows(IllegalArgumentException.class, () -> ClientConfig.of("localhost:0"));
    assertThrows(IllegalArgumentException.class, () -> ClientConfig.of(" , "));
    ClientConfig config = ClientConfig.of("localhost:1");
    int max = PackWriter.MAX_BYTES;
    assertEquals(max, config.withPacking(max, 1).packBytes());
    assertThrows(IllegalArgumentException.class, () -> config.withPacking(max + 1, 1));
    assertThrows(IllegalArgumentException.class, () -> config.withPacking(-1, 1));
    assertEquals(List.of("a:1", "b:2"), ClientConfig.of("a:1, b:2").masters());
  }

  @Test
  void singleLoopbackAddressExpandsToTheNextPorts() throws Exception {
    assertEquals(
        List.of(
            "127.0.0.1:7420",
            "127.0.0.1:7421",
            "127.0.0.1:7422",
            "127.0.0.1:7423",
            "127.0.0.1:7424"),
        ClientConfig.of("127.0.0.1:7420").candidates());
    assertEquals(
        List.of("127.0.0.1:1", "127.0.0.1:2"),
        ClientConfig.of("127.0.0.1:1,127.0.0.1:2").candidates());
  }
}
