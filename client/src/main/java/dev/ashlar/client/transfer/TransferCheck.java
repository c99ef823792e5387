package dev.ashlar.client.transfer;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.tree.QuotaLimits;
import dev.ashlar.client.tree.RemovalCheck;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.TreeReply.Totals;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * Checks before a snapshot transfer changes anything that it would neither exceed a quota nor
 * remove a directory that must stay. If unsure, it lets the transfer start; a failed one is undone.
 */
public final class TransferCheck {
  /** Errors caused by a concurrent change, or by an invalid stream that the transfer reports. */
  private static final Set<ErrorCode> INCONCLUSIVE =
      Set.of(ErrorCode.NOT_FOUND, ErrorCode.VERSION_GONE, ErrorCode.INVALID);

  /** Produces records of a transfer. Those for a check may stop before the end. */
  public interface Records {
    void sendTo(ChangeSink sink) throws IOException;
  }

  private final AshlarFileSystem fs;
  private final World world;
  private final long directory;
  private final RemovalCheck removal;
  private final Map<Long, Overdraft.Use> quotas;

  /** The directories below the top that have a quota or cannot be removed. */
  private final Set<Long> inner = new HashSet<>();

  /** The predicted growth by quota directory. Quotas with an unknown result are absent. */
  private final Map<Long, Totals> growth = new LinkedHashMap<>();

  /**
   * @param directory the live top of the transfer
   */
  public TransferCheck(AshlarFileSystem fs, World world, long directory) throws AshlarException {
    this.fs = fs;
    this.world = world;
    this.directory = directory;
    removal = new RemovalCheck(fs);
    quotas = Overdraft.uses(fs, directory);
    quotas.keySet().forEach(quota -> growth.put(quota, Totals.NONE));
    inner.addAll(quotas.keySet());
    inner.addAll(removal.directories());
    inner.retainAll(Set.copyOf(paths(directory).values()));
  }

  /** Returns the {@link #inner} directories that exist in a state of the tree, by path. */
  private Map<String, Long> paths(long tree) throws AshlarException {
    Map<String, Long> paths = new HashMap<>();
    fs.snapshots()
        .locate(tree, inner.stream().mapToLong(Long::longValue).toArray())
        .forEach((inode, found) -> paths.put(found.path(), inode));
    paths.remove("/");
    return paths;
  }

  /** Whether anything could refuse a transfer. */
  public boolean isNeeded() {
    return !quotas.isEmpty() || !inner.isEmpty();
  }

  /** Adds the directories that are created for the transfer to take place in. */
  public void addDirectories(int count) {
    growth.replaceAll(
        (quota, sum) -> inner.contains(quota) ? sum : sum.plus(new Totals(0, 0, 0, count)));
  }

  /** Adds the effect of reverting to a snapshot. Returns whether the result is known. */
  public boolean addReturn(long frozen) throws IOException {
    removal.requirePart(directory, frozen, _ -> false);
    return add(
        directory,
        sink -> {
          try (TreeSender sender = TreeSender.outline(fs, world, sink)) {
            sender.sendTree(directory, frozen);
          }
        });
  }

  /**
   * Adds a transfer, and fails if it removes a directory that must stay.
   *
   * @param base the state of the tree to which its paths refer
   * @return whether its result is known
   */
  public boolean add(long base, Records records) throws IOException {
    Map<String, Long> paths = paths(base);
    QuotaEstimate estimate = new QuotaEstimate(fs, world, base);
    try (estimate) {
      records.sendTo(estimate);
    } catch (AshlarException e) {
      if (!INCONCLUSIVE.contains(e.code())) {
        throw e;
      }
    }
    if (!estimate.isComplete()) {
      return false;
    }
    Map<String, Totals> byPath = estimate.of(paths.keySet());
    Map<Long, Totals> kept = new HashMap<>();
    for (Map.Entry<String, Long> path : paths.entrySet()) {
      Totals added = byPath.get(path.getKey());
      if (added == null) {
        removal.requireNoObstacle(path.getValue());
      } else {
        kept.put(path.getValue(), added);
      }
    }
    growth.keySet().removeIf(quota -> inner.contains(quota) && !kept.containsKey(quota));
    Totals whole = Objects.requireNonNull(byPath.get("/"));
    growth.replaceAll((quota, sum) -> sum.plus(kept.getOrDefault(quota, whole)));
    return true;
  }

  /** Fails with NO_SPACE if the predicted growth exceeds a quota. */
  public void requireFit() throws AshlarException {
    for (Overdraft.Use use : quotas.values()) {
      Totals added = growth.getOrDefault(use.quota().directory(), Totals.NONE);
      QuotaLimits.requireRoom(use.quota(), use.bytes(), added);
    }
  }
}
