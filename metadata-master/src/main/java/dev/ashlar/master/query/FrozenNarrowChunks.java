package dev.ashlar.master.query;

import dev.ashlar.master.state.snapshot.Retention;
import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Origin;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.ExtentReply.ChunkCandidate;
import dev.ashlar.protocol.message.ExtentReply.ChunkCandidates;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;

/**
 * Finds the chunks with a <i>narrow code</i>, written in place of their policy while too few disks
 * were writable, that only snapshots and frozen files have. A <i>frozen file</i> is a read-only
 * view of one version of another file. Re-encoding the live files does not reach these chunks.
 */
final class FrozenNarrowChunks {
  private final Tables t;
  private final Retention retention;

  FrozenNarrowChunks(Tables t) {
    this.t = t;
    retention = new Retention(t);
  }

  ChunkCandidates page(long after, int limit) {
    List<ChunkRow> rows =
        t.rows(GroupRow.class, Table.GROUPS.key()).stream()
            .filter(group -> NarrowPolicy.isNarrow(Policies.of(group.policy())))
            .flatMap(group -> t.chunksOfGroup(group.id(), after + 1, limit).stream())
            .sorted(Comparator.comparingLong(ChunkRow::chunk))
            .limit(limit)
            .toList();
    List<ChunkCandidate> found = new ArrayList<>();
    for (ChunkRow row : rows) {
      retention.users(row.group(), row.chunk(), 1).stream()
          .filter(file -> SnapshotIds.isFrozen(file) || Origin.isFrozen(t, file))
          .forEach(file -> found.add(candidate(row, file)));
    }
    return new ChunkCandidates(found, rows.size() < limit ? 0 : rows.getLast().chunk());
  }

  private ChunkCandidate candidate(ChunkRow row, long file) {
    ChunkEntry entry = Objects.requireNonNull(t.chunkEntry(row.group(), row.chunk()));
    return new ChunkCandidate(
        row.group(),
        row.chunk(),
        targetPolicy(file, Policies.of(t.policyOf(row.group()))),
        entry.storedBytes(),
        entry.referencedBytes(),
        entry.references(),
        entry.pack() != 0);
  }

  /** The policy to re-encode a chunk with: the file's, but never less parity for a deleted file. */
  private String targetPolicy(long file, Policy narrow) {
    Origin origin =
        Origin.of(t, SnapshotIds.inode(file), Inodes.existing(t, file).attr().version());
    InodeRow live = t.inode(origin == null ? SnapshotIds.inode(file) : origin.inode());
    String policy = (live == null ? Inodes.existing(t, file) : live).attr().policy();
    return live != null || Policies.of(policy).m() >= narrow.m()
        ? policy
        : new Policy(
                narrow.kind(),
                narrow.k(),
                narrow.m(),
                narrow.cellBytes(),
                narrow.blockBytes() + narrow.cellBytes(),
                narrow.ssd())
            .toString();
  }
}
