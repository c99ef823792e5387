package dev.ashlar.block.mapping;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.UsageException;
import dev.ashlar.volume.engine.VolumeConfig;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Test;

@NullMarked
class MappingMemoryTest {
  @Test
  void settingsOfThePreviousReleaseGetTheDefault() {
    MappingSettings settings =
        MappingSettings.parse(List.of("host:1", "", "PT10M", "/var/log/mappings.log"));
    assertEquals(VolumeConfig.DEFAULT_MEMORY_BYTES, settings.memoryBytes());
  }

  @Test
  void chosenMemoryReachesTheGatewayWithALargerHeap() throws UsageException {
    MappingSettings settings =
        new MappingSettings("host:1", "", Duration.ofMinutes(1), MappingSettings.parseMemory("1g"));
    assertEquals(settings, MappingSettings.parse(settings.arguments()));
    List<String> command = ProcessCommands.gateway(new MappingSet(Path.of("/set")), settings);
    assertEquals(Long.toString(1 << 30), command.getLast());
    assertTrue(command.contains("-Xmx4096m"), command.toString());
  }

  @Test
  void badMemoryIsRefusedByName() {
    for (String text : List.of("1m", "1t", "much", "-1")) {
      String message =
          assertThrows(UsageException.class, () -> MappingSettings.parseMemory(text)).getMessage();
      assertTrue(String.valueOf(message).startsWith("ASHLAR_MAP_MEMORY"), message);
    }
  }
}
