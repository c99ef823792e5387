package dev.ashlar.s3.storage;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.tree.QuotaLimits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ObjectRequest;
import java.io.IOException;

/** Removes trees of directories without objects, which listings do not show. */
public record EmptyTrees(Storage storage) {
  /**
   * Removes the directories below one, unless any has a file, a snapshot or a setting.
   *
   * @param prefix the key of the directory
   */
  public void clear(long bucket, long directory, String prefix) throws IOException {
    if (storage.objects().list(bucket, prefix, "", "", 1).isEmpty()
        && hasOnlyDirectories(directory, prefix, _ -> {})) {
      var _ = hasOnlyDirectories(directory, prefix, key -> storage.objects().prune(bucket, key));
    }
  }

  /** Frees the key of a file if such a tree has its name. */
  public void makeWay(long bucket, String key) throws IOException {
    try {
      Attr attr = storage.fs().getattr(bucket);
      for (String name : key.split("/", -1)) {
        attr = attr.isDirectory() ? storage.fs().lookup(attr.inode(), name) : attr;
      }
      if (attr.isDirectory()) {
        clear(bucket, attr.inode(), key + "/");
        storage.objects().prune(bucket, key + "/");
      }
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NOT_FOUND && e.code() != ErrorCode.EXISTS) {
        throw e;
      }
    }
  }

  /** Whether a directory has a quota, a policy or a schedule, which access keys may not delete. */
  public boolean isConfigured(Attr directory) throws IOException {
    AshlarFileSystem fs = storage.fs();
    return !directory.policy().isEmpty()
        || QuotaLimits.own(fs, directory.inode()).isPresent()
        || fs.snapshots().schedules().stream()
            .anyMatch(schedule -> schedule.directory() == directory.inode());
  }

  /**
   * Whether a tree has no files, snapshots or settings. Visits its directories, the deepest first.
   */
  private boolean hasOnlyDirectories(long directory, String prefix, Storage.Task<String> visitor)
      throws IOException {
    if (FileNames.toBytes(prefix).length > ObjectRequest.MAX_KEY_BYTES
        || !storage.fs().snapshots().list(directory).isEmpty()) {
      return false;
    }
    for (String after = ""; after != null; ) {
      MasterReply.Entries page = storage.fs().readdir(directory, after, 16);
      for (MasterReply.Entry entry : page.entries()) {
        String key = prefix + entry.name() + "/";
        if (!entry.attr().isDirectory()
            || isConfigured(entry.attr())
            || !hasOnlyDirectories(entry.attr().inode(), key, visitor)) {
          return false;
        }
        visitor.run(key);
      }
      after = page.more() ? page.entries().getLast().name() : null;
    }
    return true;
  }
}
