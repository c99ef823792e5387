package dev.ashlar.monitor.console;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class ConsoleCommandTest {
  /** A link to another master's loopback would lead to this host's master, which refuses it. */
  @Test
  void prefersAConsoleThatOpensOnThisHost() {
    String loopback = "https://127.0.0.1:7429/";
    Map<String, String> consoles = new TreeMap<>(Map.of("h1:7420", loopback, "h2:7420", loopback));
    assertEquals("h2:7420", ConsoleCommand.choose(consoles, "h2"::equals));
    assertEquals("h1:7420", ConsoleCommand.choose(consoles, "laptop"::equals));

    consoles.put("h3:7420", "https://h3:7429/");
    assertEquals("h3:7420", ConsoleCommand.choose(consoles, "laptop"::equals));
  }
}
