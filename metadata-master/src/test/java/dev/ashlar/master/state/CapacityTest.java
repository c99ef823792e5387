package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.placement.Ailment;
import dev.ashlar.master.placement.ClusterView.DiskView;
import dev.ashlar.master.placement.FreeSpace;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.SpacePressure;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.MasterReply;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares the capacity that df reports with the amount that can be written. */
@Tag("extended")
final class CapacityTest {
  private static final long MIB = 1 << 20;

  /** Hosts are separated by slashes; the numbers are disk sizes in MiB. */
  @ParameterizedTest
  @CsvSource({
    "rs-2-1, 500/500/5000",
    "mirror-2, 400/400/400/4000",
    "rs-2-1, 300 600/900 900/2000 2000",
    "rs-6-3, 500 500 500 3000/900 900 900 900/900 900 900 900",
    "rs-3-2, 300 400 500 600 700 800 3000"
  })
  void thePromisedSpaceFitsWithFullProtection(String policy, String hardware)
      throws AshlarException {
    PlannedCluster c = new PlannedCluster(policy);
    int host = 0;
    for (String disks : hardware.split("/", -1)) {
      host++;
      for (String size : disks.split(" ", -1)) {
        c.addDisks("h" + host, "", 1, Long.parseLong(size) * MIB);
      }
    }
    c.settle();
    int spread = c.mostBlocksOnOneHost();
    long promised = FreeSpace.space(c.topology(), c.view()).usableFreeBytes();
    long chunks = promised / c.world.policy.chunkBytes();
    for (int i = 0; i < chunks; i++) {
      c.write(1);
      c.settle();
    }
    assertEquals(chunks, c.settle().totals().whole());
    assertEquals(spread, c.mostBlocksOnOneHost());
    MasterReply.Space after = FreeSpace.space(c.topology(), c.view());
    assertEquals(
        chunks * c.world.policy.chunkBytes(), after.usableBytes() - after.usableFreeBytes());
    assertTrue(after.usableFreeBytes() < promised / 20, after::toString);
  }

  /** The free MiB of three disks of 10,000; -1 is an absent disk. */
  @ParameterizedTest
  @CsvSource({
    "-1, -1, -1, false",
    "900, -1, -1, false",
    "900, 9000, -1, false",
    "900, 900, 900, false",
    "0, 0, -1, true",
    "0, 0, 0, true"
  })
  void absentDisksNeverJustifyGivingUpData(long a, long b, long c, boolean full)
      throws AshlarException {
    PlannedCluster cluster = new PlannedCluster("rs-2-1");
    List.of("a", "b", "c").forEach(host -> cluster.addDisks(host, "", 1, 10_000 * MIB));
    cluster.settle();
    cluster.write(1);
    Topology topology = cluster.topology();
    List<Long> disks = List.copyOf(topology.disks().keySet());
    SpacePressure pressure =
        new SpacePressure(
            topology,
            disk -> {
              long free = List.of(a, b, c).get(disks.indexOf(disk));
              return free < 0
                  ? DiskView.UNKNOWN
                  : new DiskView(Health.UP, "address", 10_000 * MIB, free * MIB);
            });
    assertEquals(full, pressure.isShort());
    assertTrue(pressure.explainsRefusal() == full || c >= 0);
  }

  @Test
  void aSharedFileSystemCountsOnceAndForeignDataIsNotUsedSpace() {
    Topology topology = PlannedCluster.of("rs-6-3", 10, 1).topology();
    MasterReply.Space space =
        FreeSpace.space(
            topology,
            _ ->
                new DiskView(
                    Health.UP,
                    "address",
                    10_000 * MIB,
                    3_216 * MIB,
                    MIB,
                    7,
                    3_216 * MIB,
                    Ailment.NONE));
    assertEquals(3_216 * MIB, space.rawFreeBytes());
    assertEquals(10 * MIB, space.rawBytes() - space.rawFreeBytes());
    assertEquals(
        2_000,
        Math.ceilDiv(space.usableFreeBytes(), MIB),
        "two thirds of what is left after a reserve of 216 MiB");
  }

  @Test
  void nothingFitsOnFewerDisksThanThePolicyNeeds() {
    PlannedCluster c = PlannedCluster.of("rs-6-3", 2, 4);
    assertEquals(0, FreeSpace.space(c.topology(), c.view()).usableFreeBytes());
  }

  @ParameterizedTest
  @ValueSource(ints = {4, 6})
  void aFullHostStopsWritesInsteadOfEndingHostTolerance(int disksEach) {
    PlannedCluster c = new PlannedCluster("rs-6-3");
    c.addDisks("h1", "", disksEach, 2_000 * MIB);
    c.addDisks("h2", "", disksEach, 2_000 * MIB);
    c.addDisks("h3", "", disksEach, 100 * MIB);
    AshlarException full =
        assertThrows(
            AshlarException.class,
            () -> {
              for (int i = 0; i < 30; i++) {
                c.settle();
                c.write(1);
              }
            });
    assertEquals(ErrorCode.NO_SPACE, full.code());
    assertEquals(0, c.settle().totals().degraded());
    assertEquals(3, c.mostBlocksOnOneHost());
    assertEquals(0, FreeSpace.space(c.topology(), c.view()).usableFreeBytes());
  }

  @Test
  void aSmallHostThatIsNotNeededDoesNotLimitTheCluster() throws AshlarException {
    PlannedCluster c = new PlannedCluster("rs-6-3");
    for (int h = 0; h < 4; h++) {
      c.addDisks("h" + h, "", 3, 400 * MIB);
    }
    c.addDisks("small", "", 1, 50 * MIB);
    c.settle();
    long chunks =
        FreeSpace.space(c.topology(), c.view()).usableFreeBytes() / c.world.policy.chunkBytes();
    assertEquals(63, chunks, "12 disks with 376 MiB and one with 33, in chunks of 72 MiB");
    AshlarException full =
        assertThrows(
            AshlarException.class,
            () -> {
              for (int i = 0; i < 2 * chunks; i++) {
                c.write(1);
                c.settle();
              }
            });
    assertEquals(ErrorCode.NO_SPACE, full.code());
    long stored = c.settle().totals().whole();
    // The rebalancer leaves differences of up to 8 % between disks.
    assertTrue(stored >= 0.92 * chunks, () -> stored + " chunks fit");
    assertEquals(3, c.mostBlocksOnOneHost());
  }
}
