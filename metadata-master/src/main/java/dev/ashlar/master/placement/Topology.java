package dev.ashlar.master.placement;

import dev.ashlar.master.state.table.Counts;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Lifecycle;
import dev.ashlar.master.state.table.PeakCapacity;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.ReplacementState;
import dev.ashlar.master.state.table.Rows.ClusterRow;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.master.state.table.Rows.GroupCounts;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Rows.ServerRow;
import dev.ashlar.master.state.table.Rows.TokenKeyRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.message.ClusterStatus;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * An immutable snapshot of the servers, disks and placement groups, which are few enough to load in
 * one transaction.
 *
 * <p>A group has one <i>slot</i> for each block of its chunks, and its arrays are indexed by slot.
 * {@code members()} has the disk that owns each slot. {@code replacements()} has the disk that is
 * being filled in the member's place, or 0 for none. {@code targets()} has whichever of the two
 * receives new blocks; see {@link ReplacementState}.
 *
 * @param counts the chunk and block totals of each group, by its id
 * @param keys the keys that sign block tokens, oldest first
 * @param lifecycle the operator's decisions about servers and disks, such as drains and removals
 * @param peak the most capacity that each device class has had in service at once
 * @param level the feature level of the cluster
 */
public record Topology(
    ClusterRow cluster,
    SortedMap<String, ServerRow> servers,
    SortedMap<Long, DiskRow> disks,
    SortedMap<Long, GroupRow> groups,
    SortedMap<Long, GroupCounts> counts,
    List<TokenKeyRow> keys,
    Lifecycle lifecycle,
    PeakCapacity peak,
    int level) {
  private static final long NO_REPLACEMENT = 0;

  public static Topology load(Tables t) {
    SortedMap<String, ServerRow> servers = new TreeMap<>();
    t.all(ServerRow.class, Table.SERVERS.key())
        .forEach(f -> servers.put(f.row().server(), f.row()));
    SortedMap<Long, DiskRow> disks = new TreeMap<>();
    t.all(DiskRow.class, Table.DISKS.key()).forEach(f -> disks.put(f.row().id(), f.row()));
    SortedMap<Long, GroupRow> groups = new TreeMap<>();
    t.all(GroupRow.class, Table.GROUPS.key()).forEach(f -> groups.put(f.row().id(), f.row()));
    SortedMap<Long, GroupCounts> counts = new TreeMap<>();
    t.all(GroupCounts.class, Table.GROUP_COUNTS.key())
        .forEach(f -> counts.put(Keys.number(f.key(), 0), f.row()));
    List<TokenKeyRow> keys = t.rows(TokenKeyRow.class, Table.TOKEN_KEYS.key());
    Lifecycle lifecycle = Lifecycle.load(t, disks.values());
    hideRemoved(lifecycle, servers, disks, groups.values());
    return new Topology(
        t.cluster(),
        Collections.unmodifiableSortedMap(servers),
        Collections.unmodifiableSortedMap(disks),
        Collections.unmodifiableSortedMap(groups),
        Collections.unmodifiableSortedMap(counts),
        keys,
        lifecycle,
        PeakCapacity.load(t),
        t.level());
  }

  /** Removed disks stay visible while a group names them, and so do their servers. */
  private static void hideRemoved(
      Lifecycle lifecycle,
      Map<String, ServerRow> servers,
      Map<Long, DiskRow> disks,
      Collection<GroupRow> groups) {
    Set<Long> hidden = new HashSet<>();
    disks.keySet().stream().filter(lifecycle::removed).forEach(hidden::add);
    if (!hidden.isEmpty()) {
      for (GroupRow group : groups) {
        Arrays.stream(group.members()).forEach(hidden::remove);
        Arrays.stream(group.replacements()).forEach(hidden::remove);
      }
      hidden.forEach(disks::remove);
    }
    servers
        .values()
        .removeIf(s ->
            lifecycle.serverRemoved(s.server(), s.startedMs())
                && disks.values().stream().noneMatch(d -> d.server().equals(s.server())));
  }

  /** The disks and groups of one device class. Placement never looks beyond a class. */
  public Topology ofClass(boolean ssd) {
    if (disks.values().stream().allMatch(disk -> disk.ssd() == ssd)
        && groups.values().stream().allMatch(group -> Policies.of(group.policy()).ssd() == ssd)) {
      return this;
    }
    SortedMap<Long, DiskRow> ownDisks = new TreeMap<>(disks);
    ownDisks.values().removeIf(disk -> disk.ssd() != ssd);
    SortedMap<Long, GroupRow> ownGroups = new TreeMap<>(groups);
    ownGroups.values().removeIf(group -> Policies.of(group.policy()).ssd() != ssd);
    SortedMap<Long, GroupCounts> ownCounts = new TreeMap<>(counts);
    ownCounts.keySet().retainAll(ownGroups.keySet());
    return new Topology(
        cluster, servers, ownDisks, ownGroups, ownCounts, keys, lifecycle, peak, level);
  }

  Topology withCounts(SortedMap<Long, GroupCounts> other) {
    return new Topology(cluster, servers, disks, groups, other, keys, lifecycle, peak, level);
  }

  public boolean isSsd(long disk) {
    DiskRow d = disks.get(disk);
    return d != null && d.ssd();
  }

  public boolean hasSsds() {
    return disks.values().stream().anyMatch(DiskRow::ssd);
  }

  /** The host of a disk: the name of its chunk server. */
  public String host(long disk) {
    DiskRow d = disks.get(disk);
    return d == null ? domain(disk) : d.server();
  }

  /** A disk's id, server and path for the operator, or just its id if it is not registered. */
  public String diskName(long disk) {
    DiskRow d = disks.get(disk);
    return d == null ? DiskName.id(disk) : DiskName.of(disk, d.server(), d.path());
  }

  /** The ids of a server's disks. */
  public Set<Long> disksOf(String server) {
    return disks.values().stream()
        .filter(d -> d.server().equals(server))
        .map(DiskRow::id)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /** Whether the disk's server is in maintenance. */
  public boolean inMaintenance(long disk) {
    return lifecycle.inMaintenance(host(disk));
  }

  /** The failure domain of a disk: its own label, else its server's, else its server. */
  public String domain(long disk) {
    DiskRow d = disks.get(disk);
    if (d == null) {
      return "unknown disk " + Long.toHexString(disk);
    }
    if (!d.domain().isEmpty()) {
      return d.domain();
    }
    ServerRow s = servers.get(d.server());
    return s == null || s.domain().isEmpty() ? d.server() : s.domain();
  }

  /** Whether the group holds data or takes the files of the default policy. */
  public boolean inUse(GroupRow group) {
    return countsOf(group).chunks() > 0 || group.policy().equals(cluster.policy());
  }

  /**
   * The stored bytes of each policy that has any. It omits the narrow codes, which new data gets in
   * place of its policy while too few disks are writable; see {@link NarrowPolicy}.
   */
  public SortedMap<String, Long> bytesByPolicy() {
    SortedMap<String, Long> bytes = new TreeMap<>();
    for (GroupRow group : groups.values()) {
      if (countsOf(group).chunks() > 0 && !NarrowPolicy.isNarrow(Policies.of(group.policy()))) {
        bytes.merge(group.policy(), countsOf(group).bytes(), Long::sum);
      }
    }
    return bytes;
  }

  public GroupCounts countsOf(GroupRow group) {
    GroupCounts c = counts.get(group.id());
    return c == null ? Counts.none(group.members().length) : c;
  }

  /** Counts the target disks of a group that share a failure domain with an earlier one. */
  public int crowded(GroupRow group) {
    long domains = Arrays.stream(group.targets()).mapToObj(this::domain).distinct().count();
    return group.members().length - (int) domains;
  }

  /** Counts the missing blocks of slots that have no replacement. */
  public long missingBlocks() {
    long missing = 0;
    for (GroupRow g : groups.values()) {
      long[] missingBySlot = countsOf(g).missing();
      for (int i = 0; i < missingBySlot.length; i++) {
        missing += g.replacements()[i] == NO_REPLACEMENT ? missingBySlot[i] : 0;
      }
    }
    return missing;
  }

  /** Returns the placement group rows of {@code ashlar status}. */
  public List<ClusterStatus.Group> groupStatus(ClusterView view) {
    List<ClusterStatus.Group> rows = new ArrayList<>();
    for (GroupRow g : groups.values()) {
      int missing = 0;
      for (int i = 0; i < g.members().length; i++) {
        missing += inService(g, i, view) ? 0 : 1;
      }
      rows.add(
          new ClusterStatus.Group(
              g.id(),
              g.policy(),
              g.epoch(),
              g.members(),
              g.replacements(),
              missing,
              crowded(g),
              countsOf(g).chunks()));
    }
    return rows;
  }

  /** Whether one readable disk serves a slot. The status counts every other slot as missing. */
  private boolean inService(GroupRow group, int index, ClusterView view) {
    boolean memberReadable = view.disk(group.members()[index]).health().readable();
    GroupCounts c = countsOf(group);
    return switch (ReplacementState.of(group, index)) {
      case NONE, MOVING -> memberReadable;
      // The member lacks the blocks that were written in its absence. A stand-in that has all
      // blocks serves the slot while the cluster waits for a suspect member to return.
      case STAND_IN ->
          view.disk(group.members()[index]).health() == Health.SUSPECT
              && c.replaced()[index] == c.stored()[index]
              && view.disk(group.replacements()[index]).health().readable();
      // The member is back, but still lacks blocks that only the replacement has.
      case RETURNING -> false;
    };
  }

  /** By disk, the blocks that are recorded on it and not yet on a disk that replaces it. */
  public Map<Long, Long> blocksByDisk() {
    Map<Long, Long> blocks = new HashMap<>();
    for (GroupRow group : groups.values()) {
      GroupCounts c = countsOf(group);
      for (int i = 0; i < group.members().length; i++) {
        blocks.merge(group.members()[i], c.stored()[i] - c.replaced()[i], Long::sum);
        if (group.replacements()[i] != NO_REPLACEMENT) {
          blocks.merge(group.replacements()[i], c.replaced()[i], Long::sum);
        }
      }
    }
    return blocks;
  }
}
