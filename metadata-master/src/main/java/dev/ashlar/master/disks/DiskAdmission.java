package dev.ashlar.master.disks;

import dev.ashlar.master.health.Problem;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.table.DiskSite;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.message.BlankDisk;
import dev.ashlar.protocol.message.DiskHold;
import dev.ashlar.protocol.message.FileSystemReport;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import dev.ashlar.protocol.message.MasterRequest.Heartbeat;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides whether a chunk server may format a blank disk path, or must wait ("held") because the
 * old disk may return. A path where no disk was known is always approved. Otherwise the first
 * matching rule applies:
 *
 * <ol>
 *   <li>Its file system is no longer mounted: held until one is.
 *   <li>It was blank together with more disks than the cluster's policy tolerates: held, also after
 *       some of the others have returned.
 *   <li>A placement group of its disk lacks more members than it tolerates: held until enough have
 *       reported. Servers start one by one, so the others may yet turn out to be blank too.
 *   <li>Approved: this is a replaced disk.
 * </ol>
 *
 * <p>The disk's return or {@link #accept} ends any hold. Thread-safe.
 */
public final class DiskAdmission {
  private static final Logger LOG = LoggerFactory.getLogger(DiskAdmission.class);

  /** The replicated record of the disk last seen at each path. */
  public interface SiteStore {
    @Nullable DiskSite get(String server, String path);

    /** Does not wait and may have no effect, so callers repeat it until {@link #get} agrees. */
    void put(DiskSite site);
  }

  private record Location(String server, String path) {}

  private final SiteStore store;
  private final ClusterView view;

  /** Newer than the store. */
  private final Map<Location, DiskSite> sites = new HashMap<>();

  /** By server, from its last heartbeat, with the answer given. */
  private final Map<String, List<BlankDisk>> blank = new TreeMap<>();

  /** The server that last had each disk open. */
  private final Map<Long, String> lastServer = new HashMap<>();

  public DiskAdmission(SiteStore store, ClusterView view) {
    this.store = store;
    this.view = view;
  }

  /** Whether this is a new server that is about to format its disks, and should join with them. */
  public static boolean isFormatting(Heartbeat h, Topology topology) {
    return h.disks().isEmpty()
        && !h.blank().isEmpty()
        && !topology.servers().containsKey(h.server())
        && h.blank().stream().allMatch(b -> b.hold() == null);
  }

  /**
   * Adds the disks of blank or silent paths as OPENING, so that they count as away and not as lost.
   */
  public synchronized Heartbeat withAbsentDisks(Heartbeat h, Topology topology) {
    List<DiskReport> disks = new ArrayList<>(h.disks());
    if (!disks.removeIf(d -> d.disk() == 0) && h.blank().isEmpty()) {
      return h;
    }
    for (DiskRow row : topology.disks().values()) {
      if (row.server().equals(h.server())
          && row.state() != DiskState.FAILED
          && lastServer.getOrDefault(row.id(), h.server()).equals(h.server())
          && h.disks().stream().anyMatch(d -> d.disk() == 0 && d.path().equals(row.path()))
          && disks.stream().noneMatch(d -> d.disk() == row.id())) {
        disks.add(away(row, row.path(), "has not responded since its server started"));
      }
    }
    for (BlankDisk path : h.blank()) {
      DiskRow row = topology.disks().get(site(h.server(), path, topology).disk());
      if (row != null
          && row.server().equals(h.server())
          && lastServer.getOrDefault(row.id(), h.server()).equals(h.server())
          && disks.stream().noneMatch(d -> d.disk() == row.id())) {
        DiskHold hold = path.hold();
        String error =
            hold == null
                ? "its path is blank"
                : DiskHold.PREFIX + hold.reason() + ". " + hold.remedy();
        disks.add(away(row, path.path(), error));
      }
    }
    return h.withDisks(disks);
  }

  private static DiskReport away(DiskRow row, String path, String error) {
    return new DiskReport(row.id(), path, DiskState.OPENING, row.capacityBytes(), 0, 0, 0, error);
  }

  /** Reviews a heartbeat that is not stale, and returns the paths that must stay blank. */
  public synchronized List<DiskHold> review(Heartbeat h, Topology topology) {
    h.disks().forEach(disk -> observe(h.server(), disk));
    if (h.blank().isEmpty()) {
      blank.remove(h.server());
      return List.of();
    }
    blank.keySet().retainAll(topology.servers().keySet());
    blank.put(h.server(), h.blank());
    holdIfTooMany(topology);
    List<BlankDisk> waiting = new ArrayList<>();
    List<DiskHold> holds = new ArrayList<>();
    for (BlankDisk path : h.blank()) {
      DiskSite site = site(h.server(), path, topology);
      DiskHold hold = decide(site, path, topology);
      if (hold == null) {
        approve(h.server(), path);
        continue;
      }
      if (!hold.equals(path.hold())) {
        LOG.warn("{}. {}", describe(hold), hold.remedy());
      }
      remember(site);
      holds.add(hold);
      waiting.add(new BlankDisk(path.path(), path.mountPoint(), hold));
    }
    blank.put(h.server(), waiting);
    return holds;
  }

  private void observe(String server, DiskReport disk) {
    if (disk.state() != DiskState.UP && disk.state() != DiskState.FULL) {
      return;
    }
    lastServer.put(disk.disk(), server);
    FileSystemReport fileSystem = disk.fileSystem();
    if (fileSystem != null) {
      remember(new DiskSite(server, disk.path(), disk.disk(), fileSystem.mountPoint(), ""));
    }
  }

  private void holdIfTooMany(Topology topology) {
    List<DiskSite> vanished = new ArrayList<>();
    blank.forEach((server, paths) -> {
      for (BlankDisk path : paths) {
        DiskSite site = site(server, path, topology);
        DiskRow row = topology.disks().get(site.disk());
        if (row != null
            && row.state() != DiskState.FAILED
            && !view.disk(row.id()).health().readable()) {
          vanished.add(site);
        }
      }
    });
    String policy = topology.cluster().policy();
    if (vanished.size() > tolerance(policy)) {
      String reason = "more disks vanished together than " + policy + " tolerates";
      for (DiskSite s : vanished) {
        if (s.holdReason().isEmpty()) {
          remember(new DiskSite(s.server(), s.path(), s.disk(), s.mountPoint(), reason));
        }
      }
    }
  }

  private @Nullable DiskHold decide(DiskSite site, BlankDisk now, Topology topology) {
    String point = site.mountPoint().split("\\[", 2)[0];
    if (now.mountPoint().startsWith(point + "[")) {
      // Without its disk, the same directory of the host lies deeper in another file system.
      String root = site.mountPoint().substring(point.length()).replaceFirst("\\[", "");
      if (!now.mountPoint().equals(site.mountPoint()) && now.mountPoint().endsWith(root)) {
        return hold(site, "the file system of " + point + " is not mounted on its host", true);
      }
    } else if (isUnmounted(point, now.mountPoint())) {
      return hold(site, point + " is no longer a mount point", true);
    }
    if (!site.holdReason().isEmpty()) {
      return hold(site, site.holdReason(), true);
    }
    if (site.disk() != 0
        && topology.groups().values().stream()
            .anyMatch(g -> g.has(site.disk()) && lacksTooMany(g))) {
      return hold(site, "too many other disks of its placement groups are unavailable", false);
    }
    return null;
  }

  /** A new mount below the old mount point is a new disk, not a missing one. */
  private static boolean isUnmounted(String before, String now) {
    return !before.isEmpty()
        && !now.isEmpty()
        && !before.equals("/")
        && !(now + "/").startsWith(before + "/");
  }

  private boolean lacksTooMany(GroupRow group) {
    return Arrays.stream(group.members()).filter(d -> !view.disk(d).health().readable()).count()
        > tolerance(group.policy());
  }

  /** The number of disk losses that a policy survives, but at least 1, so one can be replaced. */
  private static int tolerance(String policy) {
    return Math.max(1, Policy.parse(policy).m());
  }

  private static DiskHold hold(DiskSite site, String reason, boolean needsOperator) {
    return new DiskHold(site.server(), site.path(), site.disk(), reason, needsOperator);
  }

  private DiskSite site(String server, BlankDisk path, Topology topology) {
    DiskSite known = sites.get(new Location(server, path.path()));
    if (known == null) {
      known = store.get(server, path.path());
    }
    if (known != null) {
      return known;
    }
    // No site was recorded: use the registered disks and the previous leader's decision.
    long disk =
        topology.disks().values().stream()
            .filter(d -> d.server().equals(server) && d.path().equals(path.path()))
            .min(Comparator.comparing(d -> d.state() == DiskState.FAILED))
            .map(DiskRow::id)
            .orElse(0L);
    DiskHold earlier = path.hold();
    return new DiskSite(
        server,
        path.path(),
        disk,
        "",
        earlier != null && earlier.needsOperator() ? earlier.reason() : "");
  }

  private void remember(DiskSite site) {
    sites.put(new Location(site.server(), site.path()), site);
    if (!site.equals(store.get(site.server(), site.path()))) {
      store.put(site);
    }
  }

  private void approve(String server, BlankDisk path) {
    // Not replicated: the next heartbeat records the new disk.
    sites.put(
        new Location(server, path.path()),
        new DiskSite(server, path.path(), 0, path.mountPoint(), ""));
  }

  /**
   * Lets the server format a held path with its next heartbeat. The old disk then counts as lost.
   *
   * @throws AshlarException NOT_FOUND if the path is not held back
   */
  public synchronized void accept(String server, String path) throws AshlarException {
    for (BlankDisk held : blank.getOrDefault(server, List.of())) {
      if (held.path().equals(path)) {
        remember(new DiskSite(server, path, 0, held.mountPoint(), ""));
        LOG.info("An operator accepted {}:{} as a new disk", server, path);
        return;
      }
    }
    throw new AshlarException(
        ErrorCode.NOT_FOUND, server + ":" + path + " is not held back: see 'ashlar disk list'");
  }

  /** The paths that are held back, by server. */
  public synchronized List<DiskHold> held() {
    return blank.values().stream()
        .flatMap(List::stream)
        .map(BlankDisk::hold)
        .filter(Objects::nonNull)
        .toList();
  }

  /** One warning for each held path. */
  public List<Problem> healthReasons(Topology topology) {
    return held().stream()
        .filter(h -> topology.servers().containsKey(h.server()))
        .map(h ->
            Problem.of(HealthCode.DISK_HELD_BACK, describe(h), h.remedy())
                .about(DiskName.id(h.disk())))
        .toList();
  }

  private static String describe(DiskHold hold) {
    return "The path of disk "
        + DiskName.of(hold.disk(), hold.server(), hold.path())
        + " is held back: "
        + hold.reason();
  }
}
