package dev.ashlar.client.tree;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.internal.session.DirectoryCursor;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Looks up names. While they follow each other in one directory, it lists ahead, so that most need
 * no request. An answer may therefore be as old as the listing. Not thread-safe.
 */
public final class NameLookups {
  private static final int MIN_AHEAD = 32;

  private final AshlarFileSystem fs;
  private final Map<String, Attr> ahead = new HashMap<>();
  private long directory;

  /** The requests for single names in this directory. */
  private int misses;

  /** The answers that the last listing has given. */
  private int hits;

  public NameLookups(AshlarFileSystem fs) {
    this.fs = fs;
  }

  /** Like {@link AshlarFileSystem#lookup}. */
  public Attr lookup(long parent, String name) throws AshlarException {
    if (parent != directory) {
      directory = parent;
      ahead.clear();
      misses = 0;
      hits = 0;
    }
    Attr listed = ahead.remove(name);
    if (listed != null) {
      hits++;
      return listed;
    }
    Attr found = fs.lookup(parent, name);
    misses++;
    // Names that are far apart or in no order cause ever fewer listings.
    if (hits > 1 || (misses > 1 && Integer.bitCount(misses) == 1)) {
      listAfter(name, Math.clamp(4L * hits, MIN_AHEAD, DirectoryCursor.PAGE));
    }
    return found;
  }

  private void listAfter(String name, int count) throws AshlarException {
    ahead.clear();
    hits = 0;
    List<MasterReply.Entry> page =
        Calls.orElse(
            () -> fs.readdir(directory, name, count).entries(), List.of(), ErrorCode.PERMISSION);
    page.forEach(entry -> ahead.put(entry.name(), entry.attr()));
  }

  /** Returns null if there is no such entry. */
  public static @Nullable Attr find(AshlarFileSystem fs, long directory, String name)
      throws AshlarException {
    FileNames.check(name);
    Attr found = Calls.orNull(() -> fs.lookup(directory, name), ErrorCode.NOT_FOUND);
    return found == null || SnapshotIds.slot(found.inode()) == SnapshotIds.LIST_SLOT ? null : found;
  }
}
