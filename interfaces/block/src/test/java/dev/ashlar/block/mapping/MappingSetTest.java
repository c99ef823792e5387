package dev.ashlar.block.mapping;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.mount.block.LocalDevice;
import dev.ashlar.volume.hosting.Tickets;
import dev.ashlar.volume.lease.RowTicket;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MappingSetTest {
  @Test
  void fullSetIsFollowedByAnother(@TempDir Path root) throws IOException {
    Map<MappingSet, Integer> sizes = new LinkedHashMap<>();
    for (int i = 0; i < 100; i++) {
      MappingSet set = Mapping.setWithRoom(root, List.of("key"));
      String name = "v" + i;
      new Mapping(
              root.resolve(name),
              "cluster",
              "",
              name,
              new RowTicket(1, 2, Tickets.terms(false, false, false, 0), 3),
              name,
              LocalDevice.Driver.LOOP,
              set)
          .save();
      sizes.merge(set, 1, Integer::sum);
    }
    assertEquals(List.of(64, 36), List.copyOf(sizes.values()));
  }

  @Test
  void supervisorDoesNotStartAfterItsCredentialsHaveMoved(@TempDir Path directory)
      throws IOException {
    MappingSet set = new MappingSet(directory);
    Files.createDirectories(set.settingsFile().getParent());
    String moved = directory.resolve("moved").toString();
    Files.writeString(
        set.settingsFile(), String.join("\0", "127.0.0.1:1", moved, "PT1M", directory + "/log"));

    String message =
        assertThrows(IOException.class, () -> MappingProcesses.requireSupervisor(set, null))
            .getMessage();
    assertTrue(message.contains("need valid credentials in " + moved), message);
  }
}
