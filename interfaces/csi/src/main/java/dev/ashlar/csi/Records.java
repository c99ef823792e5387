package dev.ashlar.csi;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.ClusterDirectories;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * A key-value table of the CSI driver, stored as a directory in the cluster. Each record is a
 * symbolic link, so it appears atomically, never changes, and needs no space on a disk.
 */
record Records(AshlarFileSystem fs, String table) {
  static final String ROOT = ClusterDirectories.CSI;

  private String directory() {
    return ROOT + "/" + table;
  }

  static Optional<Attr> find(AshlarFileSystem fs, String path) throws AshlarException {
    return Optional.ofNullable(
        Calls.orNull(() -> fs.resolve(path, false).attr(), ErrorCode.NOT_FOUND));
  }

  Optional<String> get(String key) throws AshlarException {
    String path = directory() + "/" + key;
    return Optional.ofNullable(
        Calls.orNull(
            () -> fs.readlink(fs.resolve(path, false).attr().inode()), ErrorCode.NOT_FOUND));
  }

  /** Returns the stored value: the given one, unless the key already existed. */
  String putIfAbsent(String key, String value) throws AshlarException {
    try {
      var _ = fs.symlink(fs.mkdirs(directory(), 0755).inode(), key, value);
      return value;
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.EXISTS) {
        throw e;
      }
      return get(key).orElseThrow(() -> e);
    }
  }

  void remove(String key) throws AshlarException {
    long directory = 0;
    try {
      directory = fs.resolve(directory()).attr().inode();
      fs.unlink(directory, key);
    } catch (AshlarException e) {
      if (!e.isMissing(directory)) {
        throw e;
      }
    }
  }

  /** Removes a record if its value passes a test. A record that replaces it meanwhile stays. */
  void removeIf(String key, Predicate<String> test) throws AshlarException {
    var _ =
        Calls.attempt(
            () -> {
              MasterReply.Resolved link = fs.resolve(directory() + "/" + key, false);
              long inode = link.attr().inode();
              if (test.test(fs.readlink(inode))) {
                var _ =
                    fs.guard()
                        .named(link.parent(), key, inode)
                        .attempt(() -> fs.unlink(link.parent(), key));
              }
            },
            ErrorCode.NOT_FOUND);
  }

  /** Returns up to {@code limit} keys that follow {@code after}, in order. */
  List<String> keys(String after, int limit) throws AshlarException {
    Attr found = find(fs, directory()).orElse(null);
    return found == null
        ? List.of()
        : fs.readdir(found.inode(), after, limit).entries().stream()
            .map(MasterReply.Entry::name)
            .toList();
  }
}
