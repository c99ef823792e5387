package dev.ashlar.client.transfer;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.tree.QuotaLimits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeReply.Totals;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Lets a receive or restore exceed its tree's quotas temporarily, because it adds some objects
 * before it removes or shrinks others. Only the result must fit.
 */
public final class Overdraft implements AutoCloseable {
  /**
   * @param bytes the usage of the files that have a name
   */
  record Use(TreeReply.Quota quota, long bytes) {}

  private final AshlarFileSystem fs;
  private final long directory;
  private final Map<Long, Use> before;

  /** Whether the transfer resumes. Its initial usage may then be overdrawn, and is no baseline. */
  private final boolean resumes;

  private Overdraft(AshlarFileSystem fs, long directory, boolean resumes) throws AshlarException {
    this.resumes = resumes;
    this.fs = fs;
    this.directory = directory;
    before = uses(fs, directory);
  }

  /** Allows an unlimited overdraft, because a restore only clones data. */
  static Overdraft forRestore(AshlarFileSystem fs, long directory) throws AshlarException {
    Overdraft overdraft = new Overdraft(fs, directory, false);
    overdraft.set(Long.MAX_VALUE, Long.MAX_VALUE);
    return overdraft;
  }

  /** Allows an overdraft of the current tree's size, plus one inode for the trash directory. */
  public static Overdraft forReceive(AshlarFileSystem fs, long directory, boolean resumes)
      throws AshlarException {
    Overdraft overdraft = new Overdraft(fs, directory, resumes);
    Totals tree = overdraft.before.isEmpty() ? null : fs.quotas().usage(directory, false).totals();
    if (tree != null) {
      overdraft.set(tree.allocatedBytes(), tree.inodes() + 1);
    }
    return overdraft;
  }

  /** Whether the tree has quotas that this client may exceed. */
  boolean isOpen() {
    return !before.isEmpty();
  }

  private void set(long bytes, long files) throws AshlarException {
    if (isOpen()) {
      fs.quotas().overdraw(directory, bytes, files);
    }
  }

  /** The quotas above and in the tree, by their directories. */
  static Map<Long, Use> uses(AshlarFileSystem fs, long directory) throws AshlarException {
    List<TreeReply.Quota> all = fs.quotas().list();
    Set<Long> inside =
        fs.snapshots()
            .locate(directory, all.stream().mapToLong(TreeReply.Quota::directory).toArray())
            .keySet();
    List<TreeReply.Quota> quotas = new ArrayList<>(fs.quotas().usage(directory, false).quotas());
    all.stream().filter(quota -> inside.contains(quota.directory())).forEach(quotas::add);
    List<TreeReply.PendingUsage> pending = fs.quotas().pending(quotas);
    Map<Long, Use> uses = new LinkedHashMap<>();
    for (int i = 0; i < quotas.size(); i++) {
      TreeReply.Quota quota = quotas.get(i);
      long bytes =
          quota.used().allocatedBytes()
              - pending.get(i).unnamedBytes()
              - pending.get(i).uploadBytes();
      uses.put(quota.directory(), new Use(quota, bytes));
    }
    return uses;
  }

  /** Fails with NO_SPACE if the transfer has grown a tree beyond its quota. */
  public void requireFit() throws AshlarException {
    for (Use now : before.isEmpty() ? List.<Use>of() : uses(fs, directory).values()) {
      TreeReply.Quota quota = now.quota;
      Use old = before.getOrDefault(quota.directory(), now);
      long files = quota.used().inodes();
      QuotaLimits.requireFit(
          quota,
          resumes || now.bytes > old.bytes ? now.bytes : 0,
          resumes || files > old.quota.used().inodes() ? files : 0);
    }
  }

  @Override
  public void close() throws AshlarException {
    set(0, 0);
  }
}
