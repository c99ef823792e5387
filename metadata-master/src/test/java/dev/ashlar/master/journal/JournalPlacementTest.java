package dev.ashlar.master.journal;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.table.PeakCapacity;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class JournalPlacementTest {
  /** Each disk is its host's letter, in upper case for an SSD, and then its domain. */
  @ParameterizedTest
  @CsvSource({
    "a1 b2 c3 A1 B2 C3,       3, A B C",
    "a1 b2 c3 A1 B2 C3,       4, A B C",
    "a1 b2 c3 A1 A1 B2 C3,    4, A B C A",
    "a1 b2 c3 A1 B2,          2, A B",
    "a1 b2 c3 A1 B2,          3, ''",
    "a1 b2 c3 A1 A1 B2,       3, ''",
    "a1 b1 c1 d2 A1 B1 C1,    3, ''",
    "a1 a1 a1 A1 A1 A1,       3, A A A",
    "a1 a1 a1 A1 A1 A1,       4, ''",
    "a1 b2 c3,                2, ''",
  })
  void ssdsAreUsedOnlyIfTheyAreSpreadLikeTheOtherDisks(String layout, int copies, String expected) {
    SortedMap<Long, DiskRow> disks = new TreeMap<>();
    for (String disk : layout.split(" ", -1)) {
      long id = disks.size() + 1L;
      String host = disk.substring(0, 1).toUpperCase(Locale.ROOT);
      disks.put(
          id,
          new DiskRow(id, host, "/", disk.substring(1), 1, DiskState.UP, disk.startsWith(host)));
    }
    Topology topology =
        new Topology(
            null,
            new TreeMap<>(),
            disks,
            new TreeMap<>(),
            new TreeMap<>(),
            List.of(),
            null,
            PeakCapacity.UNKNOWN,
            FeatureLevel.LATEST);
    List<Long> all = List.copyOf(disks.keySet());
    long[] chosen =
        JournalPlacement.ssds(topology, all.stream().filter(topology::isSsd).toList(), all, copies)
            .orElse(new long[0]);
    assertEquals(
        expected, Arrays.stream(chosen).mapToObj(topology::host).collect(Collectors.joining(" ")));
  }
}
