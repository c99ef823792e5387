package dev.ashlar.monitor.metrics;

import dev.ashlar.monitor.cluster.QuotaUsage;
import dev.ashlar.protocol.message.TreeReply;
import java.util.List;

/** The usage and limits of the fullest quotas. */
final class QuotaMetrics {
  static final int MAX_QUOTAS = 256;

  /** A longer path is left out of the labels. */
  static final int MAX_PATH_LENGTH = 1024;

  private QuotaMetrics() {}

  /**
   * @param withPaths whether every reader of the metrics may know the names of all directories
   */
  static void collect(Samples out, List<TreeReply.Quota> quotas, boolean withPaths) {
    out.gauge("quotas", "Number of directories with a quota.", quotas.size());
    for (QuotaUsage quota : QuotaUsage.fullestFirst(quotas).stream().limit(MAX_QUOTAS).toList()) {
      Samples each = out.with("inode", quota.inode());
      if (withPaths && quota.path().length() <= MAX_PATH_LENGTH) {
        each = each.with("path", quota.path());
      }
      each.gauge("quota_used_bytes", "Data below the directory, without holes.", quota.usedBytes());
      each.gauge("quota_used_files", "Files, directories and links below it.", quota.usedFiles());
      if (quota.maxBytes() > 0) {
        each.gauge("quota_limit_bytes", "The limit for its data.", quota.maxBytes());
      }
      if (quota.maxFiles() > 0) {
        each.gauge("quota_limit_files", "The limit for its files.", quota.maxFiles());
      }
    }
  }
}
