package dev.ashlar.monitor.console;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ObjectVersions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.BucketSettings;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.TreeReply;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The JSON of {@code /api/buckets}: a page of the buckets below a gateway's root.
 *
 * @param next the name after which the next page starts, null on the last
 */
record BucketsView(String root, List<Bucket> buckets, @Nullable String next) {
  /**
   * @param used with the old versions; null while the masters are counting
   * @param lock null without object lock
   * @param publicRead whether a bucket policy or the bucket's ACL allows unsigned reads
   */
  record Bucket(
      String name,
      TreeReply.@Nullable Totals used,
      long maxBytes,
      long maxFiles,
      String policy,
      String versioning,
      @Nullable Lock lock,
      boolean lifecycle,
      boolean publicRead) {}

  /** The default retention. */
  record Lock(String mode, long termMs) {}

  static BucketsView read(AshlarFileSystem fs, String root, String after) throws AshlarException {
    MasterReply.Entries page =
        Calls.orElse(
            () -> fs.readdir(fs.resolve(root).attr().inode(), after, Page.SIZE),
            new MasterReply.Entries(List.of(), false),
            ErrorCode.NOT_FOUND);
    List<Bucket> buckets = new ArrayList<>();
    for (MasterReply.Entry entry : page.entries()) {
      if (entry.attr().isDirectory() && !entry.name().startsWith(".")) {
        Calls.attempt(() -> buckets.add(describe(fs, root, entry)), ErrorCode.NOT_FOUND);
      }
    }
    return new BucketsView(root, buckets, page.more() ? page.entries().getLast().name() : null);
  }

  private static Bucket describe(AshlarFileSystem fs, String root, MasterReply.Entry entry)
      throws AshlarException {
    long inode = entry.attr().inode();
    ObjectVersions versions = fs.objects(root).versions();
    ObjectReply.ResolvedObject resolved =
        versions.find(
            entry.name(),
            "",
            "",
            List.of(ObjectCommand.XATTR_PREFIX + "policy", ObjectCommand.XATTR_PREFIX + "acl"));
    ObjectReply.Node node = resolved.found().object();
    BucketSettings.DefaultRetention lock = resolved.settings().lock();
    TreeReply.TreeUsage usage = fs.quotas().usage(inode, false);
    Optional<TreeReply.Quota> quota =
        usage.quotas().stream().filter(any -> any.directory() == inode).findFirst();
    return new Bucket(
        entry.name(),
        usage.totals(),
        quota.map(TreeReply.Quota::maxBytes).orElse(0L),
        quota.map(TreeReply.Quota::maxFiles).orElse(0L),
        resolved.found().policy(),
        resolved.settings().versioning().name().toLowerCase(Locale.ROOT),
        lock == null ? null : new Lock(lock.mode().name().toLowerCase(Locale.ROOT), lock.termMs()),
        versions.lifecycle(inode).rules().length > 0,
        node != null && !node.xattrs().isEmpty());
  }
}
