package dev.ashlar.simulation;

import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.table.BackupPins;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply.BlockInfo;
import dev.ashlar.protocol.message.ExtentReply.ContentPage;
import dev.ashlar.protocol.message.ExtentReply.FileContent;
import dev.ashlar.protocol.message.ExtentRequest.ScanContent;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Checks the disks of a cluster that has had time to heal: every committed block is present and
 * intact, no other block exists, and space is accounted for.
 */
record Invariants(Cluster cluster) {
  /** Headers of segments being written, which the store does not count. */
  private static final int UNCOUNTED = 64 << 10;

  private record Place(long disk, BlockKey block) {}

  /** All files, each listed once per policy that it has chunks of, with that policy. */
  static List<FileChunks> files(AshlarFileSystem fs) throws AshlarException {
    List<FileChunks> files = new ArrayList<>();
    for (ScanContent request = ScanContent.all(1_000); request != null; ) {
      ContentPage page = fs.admin().scanContent(request);
      for (FileContent file : page.files()) {
        Map<String, List<ChunkPlace>> byPolicy = new TreeMap<>();
        byPolicy.put(file.attr().policy(), new ArrayList<>());
        file.chunks()
            .forEach(
                c -> byPolicy.computeIfAbsent(c.policy(), _ -> new ArrayList<>()).add(c.place()));
        byPolicy.forEach((policy, chunks) ->
            files.add(
                new FileChunks(
                    Inodes.policy(file.attr(), policy, file.attr().changedNs()),
                    file.path(),
                    chunks)));
      }
      request = page.next();
    }
    return files;
  }

  /** Returns the first violated invariant, or null. */
  @Nullable String firstViolation(List<FileChunks> files) {
    try (ReadTxn txn = cluster.newest().store().read()) {
      if (!Journals.all(SnapshotView.tables(txn)).isEmpty()) {
        return "A journal is neither folded nor deleted";
      }
      for (Table table : List.of(Table.CONTINUATIONS, Table.EDITED_FILES, Table.PINNED_MAPS)) {
        if (!SnapshotView.tables(txn).keys(table.key(), 1).isEmpty()) {
          return "A large command has left a row in " + table;
        }
      }
      String fault = snapshotLeftovers(SnapshotView.tables(txn));
      if (fault != null) {
        return fault;
      }
    }
    Map<Long, BlockStore> stores = new HashMap<>();
    Set<Long> ssds = new HashSet<>();
    for (ServerMachine s : cluster.servers()) {
      for (ServerMachine.DiskSlot b : s.slots()) {
        BlockStore store = b.store();
        if (store == null) {
          return s.name() + " does not serve all its disks";
        }
        if (b.ssd()) {
          ssds.add(store.diskId());
        }
        stores.put(store.diskId(), store);
      }
    }
    Set<Place> needed = new HashSet<>();
    for (FileChunks f : files) {
      for (ChunkPlace c : f.chunks()) {
        boolean ssd = Policy.parse(f.attr().policy()).ssd();
        if (c.blocks().stream().anyMatch(b -> b.disk() != 0 && ssds.contains(b.disk()) != ssd)) {
          return "A block of " + f.path() + " is not in the device class of " + f.attr().policy();
        }
        String fault = blocks(f, c, stores, needed);
        if (fault != null) {
          return fault;
        }
      }
    }
    String fault = pinnedBlocks(needed);
    for (ServerMachine s : cluster.servers()) {
      for (ServerMachine.DiskSlot b : s.slots()) {
        fault = fault != null ? fault : checkUnreferenced(s.name(), b, needed);
      }
    }
    return fault;
  }

  /** Finds the blocks of the chunks that only backups refer to. */
  private @Nullable String pinnedBlocks(Set<Place> needed) {
    try (ReadTxn txn = cluster.newest().store().read()) {
      Tables t = SnapshotView.tables(txn);
      for (byte[] pinned : t.keys(Table.PINNED_CHUNKS.key(), Integer.MAX_VALUE)) {
        ChunkRow row =
            Objects.requireNonNull(t.chunkById(Keys.number(pinned, 2), Keys.number(pinned, 1)));
        Policy policy = Policy.parse(t.policyOf(row.group()));
        for (int i = 0; i < policy.width(); i++) {
          BlockKey key = new BlockKey(row.chunk(), row.version(), i);
          if (BlockLayout.blockLength(policy, row.storedLength(), i) > 0) {
            Place place = find(key, row.roots()[i]);
            if (place == null) {
              return key + " of a backup is on no disk";
            }
            needed.add(place);
          }
        }
      }
    }
    return null;
  }

  private static @Nullable String snapshotLeftovers(Tables t) {
    if (UsageLedger.cursor(t) != UsageLedger.COUNTED) {
      return "The usage of the directories is not counted";
    }
    List<Table> unused = new ArrayList<>();
    if (SnapshotRow.head(t).count() == 0) {
      unused.addAll(
          List.of(
              Table.HISTORY,
              Table.HISTORY_INDEX,
              Table.RETAINED_FILES,
              Table.RETIRED_EXTENTS,
              Table.DELETED_FILES));
    }
    if (BackupPins.all(t).isEmpty()) {
      unused.add(Table.PINNED_CHUNKS);
    }
    return unused.stream()
        .filter(table -> !t.keys(table.key(), 1).isEmpty())
        .findFirst()
        .map(table -> "No snapshot or pin needs the rows in " + table)
        .orElse(null);
  }

  private static @Nullable String blocks(
      FileChunks f, ChunkPlace c, Map<Long, BlockStore> stores, Set<Place> needed) {
    Policy policy = Policy.parse(f.attr().policy());
    for (int i = 0; i < policy.width(); i++) {
      if (BlockLayout.blockLength(policy, c.storedLength(), i) == 0) {
        continue;
      }
      BlockKey key = new BlockKey(c.chunk(), c.version(), i);
      String label = key + " of " + f.path();
      BlockPlace at = c.blocks().get(i);
      BlockStore store = stores.get(at.disk());
      if (store == null) {
        return label + " is on no disk";
      }
      needed.add(new Place(at.disk(), key));
      try {
        BlockInfo info = store.stat(key);
        if (!info.sealed() || info.root() != c.roots()[i]) {
          return label + " on disk " + at.disk() + " is not what was committed";
        }
        if (!store.verify(List.of(key)).isEmpty()) {
          return label + " on disk " + at.disk() + " is damaged";
        }
      } catch (AshlarException e) {
        return label + " on disk " + at.disk() + ": " + e.getMessage();
      }
    }
    return null;
  }

  /** Returns the files that have a chunk with fewer than k intact blocks on all disks. */
  Set<String> lost(List<FileChunks> files) {
    Set<Long> inodes = new HashSet<>();
    for (FileChunks f : files) {
      Policy policy = Policy.parse(f.attr().policy());
      for (ChunkPlace c : f.chunks()) {
        int left = 0;
        for (int i = 0; i < policy.width(); i++) {
          BlockKey key = new BlockKey(c.chunk(), c.version(), i);
          boolean empty = BlockLayout.blockLength(policy, c.storedLength(), i) == 0;
          left += empty || find(key, c.roots()[i]) != null ? 1 : 0;
        }
        if (left < policy.k()) {
          inodes.add(f.attr().inode());
        }
      }
    }
    return files.stream()
        .filter(f -> inodes.contains(f.attr().inode()))
        .map(FileChunks::path)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /** Returns the place of an intact copy of a block, or null. */
  private @Nullable Place find(BlockKey key, int root) {
    for (ServerMachine s : cluster.servers()) {
      for (ServerMachine.DiskSlot b : s.slots()) {
        try {
          BlockStore store = b.store();
          BlockInfo info = store == null ? null : store.stat(key);
          if (store != null
              && info != null
              && info.sealed()
              && info.root() == root
              && store.verify(List.of(key)).isEmpty()) {
            return new Place(store.diskId(), key);
          }
        } catch (AshlarException e) {
          // not on this disk
        }
      }
    }
    return null;
  }

  /** Looks for unreferenced blocks and unaccounted disk space. */
  private static @Nullable String checkUnreferenced(
      String server, ServerMachine.DiskSlot slot, Set<Place> needed) {
    BlockStore store = Objects.requireNonNull(slot.store());
    try {
      for (BlockEntry e : store.list(null, 10_000).blocks()) {
        if (!needed.contains(new Place(store.diskId(), e.block()))) {
          return e.block() + " on " + server + " is needed by nobody";
        }
      }
      long difference = Math.abs(store.report().usedBytes() - slot.disk().usedBytes());
      if (difference > UNCOUNTED) {
        return server
            + " counts "
            + store.report().usedBytes()
            + " bytes on its disk, which holds "
            + slot.disk().usedBytes();
      }
    } catch (AshlarException e) {
      return server + ": " + e.getMessage();
    }
    return null;
  }
}
