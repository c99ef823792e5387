package dev.ashlar.volume.internal.mapping;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.mount.block.LocalDevice;
import java.io.IOException;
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
}
