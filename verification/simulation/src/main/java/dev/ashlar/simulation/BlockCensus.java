package dev.ashlar.simulation;

import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.snapshot.Retention;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.HealthReport.Tolerance;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Checks the fault tolerance that the leader reports. It reads which disks really hold each block
 * of some chunks, ignoring placement groups, and tries every loss that is claimed to be safe.
 */
final class BlockCensus {
  private final List<Disk> disks = new ArrayList<>();
  private final Map<Chunk, List<Copy>> copies = new LinkedHashMap<>();

  record Chunk(long id, long version, Policy policy, long length) {}

  record Disk(long id, String host, String domain, boolean ssd) {}

  private record Copy(int index, Disk disk) {}

  /** The units in which hardware fails. */
  enum Unit {
    DISK,
    HOST,
    DOMAIN;

    String of(Disk disk) {
      return switch (this) {
        case DISK -> DiskName.id(disk.id());
        case HOST -> disk.host();
        case DOMAIN -> disk.domain();
      };
    }

    int tolerated(Tolerance tolerance) {
      return switch (this) {
        case DISK -> tolerance.disks();
        case HOST -> tolerance.hosts();
        case DOMAIN -> tolerance.domains();
      };
    }
  }

  BlockCensus(List<ServerMachine> servers, Set<Chunk> chunks) {
    chunks.forEach(chunk -> copies.put(chunk, new ArrayList<>()));
    for (ServerMachine server : servers) {
      for (ServerMachine.DiskSlot slot : server.slots()) {
        BlockStore store = slot.store();
        if (store != null) {
          count(new Disk(store.diskId(), server.name(), server.host().domain(), slot.ssd()), store);
        }
      }
    }
  }

  /** The disks that a policy can use. */
  List<Disk> disks(Policy policy) {
    return disks.stream().filter(disk -> disk.ssd() == policy.ssd()).toList();
  }

  /** Returns the committed chunks that files refer to. */
  static Set<Chunk> committed(Cluster cluster) {
    Set<Chunk> chunks = new LinkedHashSet<>();
    try (ReadTxn txn = cluster.newest().store().read()) {
      Tables tables = SnapshotView.tables(txn);
      for (GroupRow group : Topology.load(SnapshotView.tables(txn)).groups().values()) {
        Policy policy = Policy.parse(group.policy());
        for (ChunkRow row : tables.chunksOfGroup(group.id(), 0, Integer.MAX_VALUE)) {
          if (!new Retention(tables).users(group.id(), row.chunk(), 1).isEmpty()) {
            chunks.add(new Chunk(row.chunk(), row.version(), policy, row.storedLength()));
          }
        }
      }
    }
    return chunks;
  }

  private void count(Disk disk, BlockStore store) {
    Set<BlockKey> sealed;
    try {
      sealed =
          store.list(null, 10_000).blocks().stream()
              .filter(BlockEntry::sealed)
              .map(BlockEntry::block)
              .collect(Collectors.toSet());
    } catch (AshlarException e) {
      return; // a failed disk holds nothing
    }
    disks.add(disk);
    copies.forEach((chunk, found) -> {
      for (int i = 0; i < chunk.policy().width(); i++) {
        if (sealed.contains(new BlockKey(chunk.id(), chunk.version(), i))) {
          found.add(new Copy(i, disk));
        }
      }
    });
  }

  List<Disk> disks() {
    return disks;
  }

  List<String> names(Unit unit) {
    return disks.stream().map(unit::of).distinct().toList();
  }

  /** Returns the chunks that cannot be decoded without the given disks. */
  List<Chunk> unreadable(Predicate<Disk> lost) {
    List<Chunk> unreadable = new ArrayList<>();
    copies.forEach((chunk, found) -> {
      long missing = BlockLayout.storedMask(chunk.policy(), chunk.length());
      for (Copy copy : found) {
        if (!lost.test(copy.disk())) {
          missing &= ~(1L << copy.index());
        }
      }
      if (Long.bitCount(missing) > chunk.policy().m()) {
        unreadable.add(chunk);
      }
    });
    return unreadable;
  }

  /** Fails unless the chunks survive every loss that the tolerance allows. */
  void verify(Tolerance claimed) {
    for (Unit unit : Unit.values()) {
      tryLosses(unit, claimed, new ArrayList<>(), names(unit));
    }
  }

  private void tryLosses(Unit unit, Tolerance claimed, List<String> lost, List<String> others) {
    for (int i = 0; i < others.size() && lost.size() < unit.tolerated(claimed); i++) {
      lost.add(others.get(i));
      List<Chunk> unreadable = unreadable(disk -> lost.contains(unit.of(disk)));
      if (!unreadable.isEmpty()) {
        throw new Violation(
            "Health promises too much: %s, but %s needs %s %s"
                .formatted(claimed, unreadable.getFirst(), unit, lost));
      }
      tryLosses(unit, claimed, lost, others.subList(i + 1, others.size()));
      lost.removeLast();
    }
  }
}
