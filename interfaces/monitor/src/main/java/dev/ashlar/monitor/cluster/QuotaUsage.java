package dev.ashlar.monitor.cluster;

import dev.ashlar.protocol.message.TreeReply;
import java.util.Comparator;
import java.util.List;

/**
 * The limits of a tree, 0 where it has none, and the usage that counts against them.
 *
 * @param inode of the directory; a string, because JavaScript rounds 64-bit numbers
 */
public record QuotaUsage(
    String inode, String path, long usedBytes, long maxBytes, long usedFiles, long maxFiles) {
  public static List<QuotaUsage> fullestFirst(List<TreeReply.Quota> quotas) {
    return quotas.stream()
        .map(q ->
            new QuotaUsage(
                Long.toString(q.directory()),
                q.path(),
                q.used().allocatedBytes(),
                q.maxBytes(),
                q.used().inodes(),
                q.maxFiles()))
        .sorted(
            Comparator.comparingDouble(QuotaUsage::fill).reversed().thenComparing(QuotaUsage::path))
        .toList();
  }

  private double fill() {
    return Math.max(share(usedBytes, maxBytes), share(usedFiles, maxFiles));
  }

  private static double share(long used, long limit) {
    return limit == 0 ? 0 : (double) used / limit;
  }
}
