package dev.ashlar.client.tree;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.internal.session.DirectoryCursor;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeRequest;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds the directories of a tree that the masters would refuse to remove, before anything is
 * removed. The masters decide in the end, so a concurrent change can still stop a removal midway.
 */
public final class RemovalCheck {
  private static final int WRITE_AND_SEARCH = 3;

  private final AshlarFileSystem fs;
  private final @Nullable PeerIdentity identity;

  /** The directories that cannot be removed, with the reason for each. */
  private final Map<Long, String> obstacles = new LinkedHashMap<>();

  public RemovalCheck(AshlarFileSystem fs) throws AshlarException {
    this.fs = fs;
    Credentials credentials = fs.credentials();
    identity = credentials == null ? null : credentials.identity();
    for (TreeReply.Snapshot snapshot : fs.snapshots().list(0)) {
      obstacles.putIfAbsent(
          snapshot.directory(),
          snapshot.path()
              + " would be removed, but has the snapshot '"
              + snapshot.name()
              + "': remove its snapshots first");
    }
    if (identity != null && identity.role() != IdentityRole.ADMIN) {
      for (TreeReply.Quota quota : fs.quotas().list()) {
        obstacles.putIfAbsent(
            quota.directory(),
            "This would remove "
                + quota.path()
                + ", which has a quota: have an admin remove that first, with 'ashlar quota rm'");
      }
    }
    if (uid() != 0) {
      for (TreeReply.Schedule schedule : fs.snapshots().schedules()) {
        obstacles.putIfAbsent(
            schedule.directory(),
            "This would remove "
                + schedule.path()
                + ", which has a snapshot schedule that only credentials without a uid can end");
      }
    }
  }

  private int uid() {
    return identity == null ? 0 : Caller.of(identity).uid();
  }

  /**
   * Fails with NOT_EMPTY or PERMISSION unless a directory can be removed with all that is in it.
   */
  void requireTree(long directory) throws AshlarException {
    new ObjectLocks(fs).requireUnlockedBelow(directory);
    if (identity == null || !Caller.of(identity).isRestricted()) {
      requirePart(directory, 0, _ -> false);
      return;
    }
    long parent = fs.lookup(directory, "..").inode();
    fs.checkAccess(parent, WRITE_AND_SEARCH);
    Deque<TreeReply.Located> left =
        new ArrayDeque<>(List.of(new TreeReply.Located(".", fs.getattr(directory))));
    while (!left.isEmpty()) {
      TreeReply.Located next = left.pop();
      try {
        requireDirectory(next.path(), next.attr());
        DirectoryCursor entries =
            new DirectoryCursor(after -> fs.readdir(next.attr().inode(), after, TreeRequest.PAGE));
        while (next.attr().size() > 0 && entries.peek() != null) {
          MasterReply.Entry entry = Objects.requireNonNull(entries.next());
          if (entry.attr().isDirectory()) {
            left.push(new TreeReply.Located(next.path() + "/" + entry.name(), entry.attr()));
          }
        }
      } catch (AshlarException e) {
        if (!e.isMissing(next.attr().inode())) {
          throw e;
        }
      }
    }
  }

  /** Checks one directory. Limited credentials need a walk: policies and modes have no index. */
  private void requireDirectory(String path, Attr attr) throws AshlarException {
    requireNoObstacle(attr.inode());
    if (!attr.policy().isEmpty() && uid() != 0 && uid() != attr.uid()) {
      throw new AshlarException(
          ErrorCode.NOT_EMPTY,
          "This would remove "
              + path
              + " in the tree, which has a policy that only its owner can remove");
    }
    if (attr.size() > 0) {
      fs.checkAccess(attr.inode(), WRITE_AND_SEARCH);
    }
  }

  /**
   * Like {@link #requireTree}, for credentials without a uid.
   *
   * @param live the top of what may be removed
   * @param kept a frozen tree whose directories stay, or 0
   * @param skipped the paths below the top that stay too
   */
  public void requirePart(long live, long kept, Predicate<String> skipped) throws AshlarException {
    long[] directories = obstacles.keySet().stream().mapToLong(Long::longValue).toArray();
    Map<Long, TreeReply.Located> removed = new HashMap<>(fs.snapshots().locate(live, directories));
    removed.values().removeIf(directory -> skipped.test(directory.path()));
    if (kept != 0) {
      removed.keySet().removeAll(fs.snapshots().locate(kept, directories).keySet());
    }
    for (long directory : directories) {
      if (removed.containsKey(directory)) {
        requireNoObstacle(directory);
      }
    }
  }

  /** All directories of the cluster that cannot be removed. */
  public Set<Long> directories() {
    return obstacles.keySet();
  }

  public void requireNoObstacle(long directory) throws AshlarException {
    String obstacle = obstacles.get(directory);
    if (obstacle != null) {
      throw new AshlarException(ErrorCode.NOT_EMPTY, obstacle);
    }
  }
}
