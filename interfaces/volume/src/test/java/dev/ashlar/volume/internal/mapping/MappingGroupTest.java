package dev.ashlar.volume.internal.mapping;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.mount.block.LocalDevice;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MappingGroupTest {
  @Test
  void fullGroupIsFollowedByAnother(@TempDir Path root) throws IOException {
    Map<MappingGroup, Integer> sizes = new LinkedHashMap<>();
    for (int i = 0; i < 100; i++) {
      MappingGroup group = MappingGroup.withRoom(root, List.of("key"));
      String name = "v" + i;
      new Mapping(
              root.resolve(name),
              "cluster",
              name,
              new Mapping.Access(false, false, 0),
              "",
              name,
              LocalDevice.Driver.LOOP,
              group)
          .save();
      sizes.merge(group, 1, Integer::sum);
    }
    assertEquals(List.of(64, 36), List.copyOf(sizes.values()));
  }

  @Test
  void supervisorDoesNotStartAfterItsCredentialsHaveMoved(@TempDir Path directory)
      throws IOException {
    MappingGroup group = new MappingGroup(directory);
    Files.createDirectories(group.settingsFile().getParent());
    String moved = directory.resolve("moved").toString();
    Files.writeString(
        group.settingsFile(), String.join("\0", "127.0.0.1:1", moved, "PT1M", directory + "/log"));

    String message =
        assertThrows(IOException.class, () -> MappingProcesses.requireSupervisor(group, null))
            .getMessage();
    assertTrue(message.contains("need valid credentials in " + moved), message);
  }
}
