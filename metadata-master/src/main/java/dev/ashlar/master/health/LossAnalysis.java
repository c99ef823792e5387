package dev.ashlar.master.health;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.catalog.StoreTable;
import dev.ashlar.master.state.catalog.VolumePaths;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.lease.Journals.JournalRow;
import dev.ashlar.master.state.snapshot.Retention;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.RiskPage;
import dev.ashlar.protocol.message.RiskPage.Cursor;
import dev.ashlar.protocol.message.StoreFileRow;
import java.util.Arrays;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.LongPredicate;
import java.util.stream.LongStream;

/**
 * Finds the data that the loss of some disks would make unreadable. Reads chunk rows only in groups
 * whose counters do not already prove the loss harmless. Valid for one read transaction.
 */
public final class LossAnalysis {
  private static final int EXAMPLE_FILES = 10;
  private static final int MAX_INDEX_EXTENTS = 16_384;
  private static final long JOURNALS = Long.MAX_VALUE;

  private final Tables t;
  private final Retention retention;
  private final Topology topology;
  private final LongPredicate readable;
  private final LongPredicate recoverable;

  /**
   * The harm that a loss would do.
   *
   * @param files some of the files of the chunks that would become unreadable
   * @param damaged those of the chunks that have lost bytes already, and may lose more
   * @param neighbors some files of these chunks. The masters do not know whose bytes are at risk
   */
  public record Impact(long chunks, List<String> files, long damaged, List<String> neighbors) {
    public boolean safe() {
      return chunks == 0;
    }

    /** Returns the reason for refusing the loss. */
    public String describe() {
      String unreadable =
          Plural.of(chunks - damaged, "chunk") + " would become unreadable" + list(", in ", files);
      String worse =
          Plural.of(damaged, "damaged chunk")
              + " may lose more bytes"
              + list(neighbors.size() == 1 ? ", in " : ", in some of ", neighbors);
      return damaged == 0 ? unreadable : damaged == chunks ? worse : unreadable + "; " + worse;
    }

    private static String list(String prefix, List<String> paths) {
      return (paths.isEmpty() ? "" : prefix + String.join(", ", paths))
          + (paths.size() < EXAMPLE_FILES ? "" : ", ...");
    }
  }

  /**
   * @param topology should come from the same transaction
   */
  public LossAnalysis(Tables t, Topology topology, ClusterView view) {
    this.t = t;
    retention = new Retention(t);
    this.topology = topology;
    readable = disk -> view.disk(disk).health().readable();
    recoverable = disk -> view.disk(disk).health() != Health.LOST;
  }

  /**
   * Counts the chunks that depend on these disks: chunks that are readable now but not without
   * them, and chunks that wait for silent servers and could never be recovered without them.
   *
   * @param givenUp those of the disks that will not return. Chunks that have lost bytes already
   *     count if they would lose more with these
   */
  public Impact impact(Set<Long> disks, Set<Long> givenUp) {
    LongPredicate kept = disk -> !disks.contains(disk);
    long chunks = 0;
    long damaged = 0;
    SortedSet<String> files = new TreeSet<>();
    SortedSet<String> neighbors = new TreeSet<>();
    for (GroupRow group : groupsAtRisk(kept, 0)) {
      Policy policy = Policies.of(group.policy());
      for (ChunkRow chunk : t.chunksOfGroup(group.id(), 0)) {
        BlockCopies copies = BlockCopies.intact(t, chunk, group, policy);
        LongPredicate usable = copies.decodable(group, readable) ? readable : recoverable;
        if (!copies.decodable(group, usable)) {
          if (losesRemains(chunk, group, policy, givenUp)) {
            chunks++;
            damaged++;
            addExamples(chunk, neighbors);
          }
        } else if (!copies.decodable(group, usable.and(kept))) {
          chunks++;
          addExamples(chunk, files);
        }
      }
    }
    for (JournalRow journal : Journals.withData(t)) {
      boolean losesLastReadable =
          survives(journal, readable) && !survives(journal, readable.and(kept));
      if (losesLastReadable || (survives(journal, recoverable) && awaitsAny(journal, disks))) {
        chunks++;
        if (files.size() < EXAMPLE_FILES) {
          files.add(new VolumePaths(t).example(journal.inode()));
        }
      }
    }
    return new Impact(chunks, List.copyOf(files), damaged, List.copyOf(neighbors));
  }

  private void addExamples(ChunkRow chunk, Set<String> paths) {
    if (paths.size() < EXAMPLE_FILES) {
      paths.addAll(
          files(chunk, 0, EXAMPLE_FILES).stream()
              .flatMap(new VolumePaths(t)::of)
              .distinct()
              .limit(EXAMPLE_FILES - paths.size())
              .toList());
    }
  }

  /**
   * Whether these disks may have bytes of an undecodable chunk that no other disk can supply. Where
   * too many blocks lack a slice, each other data block has the only copy of its own.
   */
  private boolean losesRemains(ChunkRow chunk, GroupRow group, Policy policy, Set<Long> disks) {
    BlockCopies remains = BlockCopies.of(chunk, policy);
    LossRow loss = LossRow.of(t, chunk);
    LongPredicate kept = recoverable.and(disk -> !disks.contains(disk));
    boolean salvaged =
        remains.sources(group, recoverable).size() == Long.bitCount(remains.stored());
    boolean redundant =
        salvaged
            && remains.decodable(group, kept)
            && loss.blocks().stream().noneMatch(LossRow.Remains::lagging);
    for (int i = 0; i < policy.width(); i++) {
      long[] holders =
          LongStream.of(
                  Chunks.has(remains.onMember(), i) ? group.members()[i] : 0,
                  Chunks.has(remains.onReplacement(), i) ? group.replacements()[i] : 0)
              .filter(disk -> disk != 0 && recoverable.test(disk))
              .toArray();
      boolean losesBlock =
          holders.length > 0
              ? Arrays.stream(holders).noneMatch(kept)
              : LongStream.of(group.members()[i], group.replacements()[i])
                  .anyMatch(disk -> disks.contains(disk) && recoverable.test(disk));

      if (losesBlock
          && !loss.isEmpty(chunk, policy, i)
          && (!redundant || (policy.k() > 1 && i < policy.k()))) {
        return true;
      }
    }
    return false;
  }

  /**
   * A journal is folded as soon as a replica is absent. If it is still open, the absent replica may
   * be the only one with the last record.
   */
  private boolean awaitsAny(JournalRow journal, Set<Long> disks) {
    return Arrays.stream(journal.disks())
        .anyMatch(disk -> disks.contains(disk) && !readable.test(disk));
  }

  private static boolean survives(JournalRow journal, LongPredicate usable) {
    return Arrays.stream(journal.disks()).anyMatch(usable);
  }

  /**
   * Lists one page of the files that could not be read without these disks, including those that
   * cannot be read now.
   *
   * @param maxChunks most chunks to examine
   * @param maxFiles most file references to follow
   */
  public RiskPage unreadable(Set<Long> disks, Cursor from, int maxChunks, int maxFiles) {
    LongPredicate kept = disk -> !disks.contains(disk);
    Set<RiskPage.File> files = new LinkedHashSet<>();
    record Affected(long inode, boolean already) {}
    Set<Affected> seen = new HashSet<>();
    long affected = 0;
    int chunksLeft = maxChunks;
    int filesLeft = maxFiles;
    for (GroupRow group : groupsAtRisk(kept, from.group())) {
      Policy policy = Policies.of(group.policy());
      for (ChunkRow chunk :
          t.chunksOfGroup(group.id(), group.id() == from.group() ? from.chunk() : 0)) {
        if (chunksLeft-- == 0) {
          return new RiskPage(
              List.copyOf(files), affected, new Cursor(group.id(), chunk.chunk(), 0));
        }
        BlockCopies copies = BlockCopies.intact(t, chunk, group, policy);
        if (copies.decodable(group, readable.and(kept))) {
          continue;
        }
        boolean alreadyUnreadable = !copies.decodable(group, readable);
        long firstInode = chunk.chunk() == from.chunk() ? from.inode() : 0;
        for (long inode : files(chunk, firstInode, filesLeft + 1)) {
          if (filesLeft-- == 0) {
            return new RiskPage(
                List.copyOf(files), affected, new Cursor(group.id(), chunk.chunk(), inode));
          }
          if (seen.add(new Affected(inode, alreadyUnreadable))
              && !isSpare(inode, readable.and(kept))) {
            boolean already = alreadyUnreadable && !isSpare(inode, readable);
            new VolumePaths(t)
                .of(inode)
                .forEach(path -> files.add(new RiskPage.File(path, already)));
            filesLeft = files.size() < maxFiles ? filesLeft : 0;
          }
        }
        affected++;
      }
    }
    // Journals come last, as if they were chunks of one more group.
    for (JournalRow journal : Journals.withData(t)) {
      if ((from.group() != JOURNALS || journal.id() >= from.chunk())
          && !survives(journal, readable.and(kept))) {
        if (filesLeft-- == 0) {
          return new RiskPage(List.copyOf(files), affected, new Cursor(JOURNALS, journal.id(), 0));
        }
        files.add(
            new RiskPage.File(
                new VolumePaths(t).example(journal.inode()), !survives(journal, readable)));
        affected++;
      }
    }
    return new RiskPage(List.copyOf(files), affected, null);
  }

  /**
   * Whether volumes can do without a file of their store: a frozen log, which only the job reads,
   * or a copy of the index while the other one is whole.
   */
  private boolean isSpare(long inode, LongPredicate usable) {
    StoreTable stores = new StoreTable(t);
    StoreFileRow file = stores.file(inode);
    if (file == null || file.kind() != StoreFileRow.Kind.INDEX) {
      return file != null && file.kind() == StoreFileRow.Kind.LOG;
    }
    StoreFileRow other = stores.file(file.store(), StoreFileRow.Kind.INDEX, 1 - file.number());
    if (other == null) {
      return false;
    }
    List<ExtentRow> extents =
        new ExtentView(t).current(other.inode(), 0, Long.MAX_VALUE, MAX_INDEX_EXTENTS);
    return !extents.isEmpty()
        && extents.size() < MAX_INDEX_EXTENTS
        && extents.stream()
            .map(t::chunkOf)
            .allMatch(chunk -> {
              GroupRow group = t.groupOf(chunk);
              return BlockCopies.intact(t, chunk, group, Policies.of(group.policy()))
                  .decodable(group, usable);
            });
  }

  /** Returns the inodes of files with bytes in the chunk, in ascending order. */
  private List<Long> files(ChunkRow chunk, long firstInode, int limit) {
    return retention.users(chunk.group(), chunk.chunk(), Integer.MAX_VALUE).stream()
        .filter(inode -> inode >= firstInode)
        .sorted()
        .limit(limit)
        .toList();
  }

  private List<GroupRow> groupsAtRisk(LongPredicate kept, long firstGroup) {
    return topology.groups().tailMap(firstGroup).values().stream()
        .filter(group ->
            LossRow.existsIn(t, group.id())
                || !BlockCopies.worstCase(topology.countsOf(group), Policies.of(group.policy()))
                    .decodable(group, readable.and(kept)))
        .toList();
  }
}
