package dev.ashlar.master.state.quota;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.master.state.bucket.KeyPath;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.protocol.internal.names.ClusterDirectories;
import dev.ashlar.protocol.message.ObjectCommand;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * An unfinished S3 upload. Its parts are the files in {@code ROOT/.s3-uploads/INODE/ID}, where
 * INODE is the number of a bucket in ROOT, so the usage of that directory is the bucket's charge.
 *
 * @param area the directory {@code .s3-uploads}
 */
public record Upload(long area, long bucket, long directory) {
  private static final Pattern INODE = Pattern.compile("[1-9][0-9]{0,13}");
  private static final Pattern KEY = Pattern.compile("(?:^|&)key=([^&]*)");

  private static final Pattern ESCAPE = Pattern.compile("%(\\p{XDigit}{2})");

  /** The upload whose parts are in a directory, if there is one. */
  static @Nullable Upload in(Tables t, long directory) {
    InodeRow upload = t.inode(directory);
    InodeRow all = upload == null ? null : t.inode(upload.parent());
    if (all == null || !INODE.matcher(all.name()).matches()) {
      return null;
    }
    InodeRow bucket = t.inode(Long.parseLong(all.name()));
    return bucket != null && bucket.attr().isDirectory() && area(t, bucket.parent()) == all.parent()
        ? new Upload(all.parent(), bucket.attr().inode(), directory)
        : null;
  }

  /** The directory whose quotas apply here: for upload parts, that of the future object. */
  public static long limitedLike(Tables t, long directory) {
    Upload upload = in(t, directory);
    return upload == null ? directory : upload.target(t).deepestDirectory();
  }

  /** The directory of the uploads to the buckets in a directory, or 0. */
  public static long area(Tables t, long root) {
    return t.level() < OldLevel.PENDING_USAGE ? 0 : child(t, root, ClusterDirectories.UPLOADS);
  }

  private static long child(Tables t, long directory, String name) {
    EntryRow entry = directory == 0 ? null : t.entry(directory, name);
    return entry == null ? 0 : entry.inode();
  }

  /** The directory of all uploads to a bucket, or 0. */
  static long allTo(Tables t, long bucket) {
    return child(t, area(t, UsageLedger.parent(t, bucket)), Long.toString(bucket));
  }

  /** The bytes of the parts below a directory, with those that are being written. */
  public static long bytesBelow(Tables t, long directory) {
    return UsageLedger.of(t, directory).totals().allocatedBytes()
        + UsageLedger.pending(t, directory).totals().allocatedBytes();
  }

  /** The path of the object being uploaded. The gateway stores its key URL-encoded. */
  KeyPath target(Tables t) {
    byte[] fields = t.bytes(Inodes.xattrKey(directory, ObjectCommand.DIGEST));
    Matcher key = KEY.matcher(fields == null ? "" : new String(fields, ISO_8859_1));
    String bytes =
        ESCAPE
            .matcher(key.find() ? key.group(1) : "")
            .replaceAll(escape ->
                Matcher.quoteReplacement(
                    Character.toString(Integer.parseInt(escape.group(1), 16))));
    return KeyPath.of(t, bucket, new String(bytes.getBytes(ISO_8859_1), UTF_8));
  }
}
