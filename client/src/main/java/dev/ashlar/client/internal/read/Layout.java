package dev.ashlar.client.internal.read;

import dev.ashlar.client.internal.session.MasterClient;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Where the chunks of one version of a file, or of a pack, are, fetched in pages as they are
 * needed. Thread-safe.
 */
public final class Layout {
  /** Chunks asked for at a time: so few that masters answer at once. */
  private static final int PAGE = 16;

  /** Pages kept; of files larger than that some are fetched again. */
  private static final int MOST_PAGES = 1_024;

  private final MasterClient masters;
  private final String name;
  private final Attr attr;
  private final int mostPages;
  private final AtomicBoolean refreshing = new AtomicBoolean();
  private final Map<Integer, Map<Integer, ChunkPlace>> pages =
      new LinkedHashMap<>(16, 0.75f, true) {
        private static final long serialVersionUID = 1L;

        @Override
        protected boolean removeEldestEntry(Map.Entry<Integer, Map<Integer, ChunkPlace>> eldest) {
          return size() > mostPages;
        }
      };

  /**
   * The chunks of a version.
   *
   * @param name for messages
   * @param chunks of the first page
   */
  public Layout(MasterClient masters, String name, Attr attr, List<ChunkPlace> chunks) {
    this(masters, name, attr, chunks, MOST_PAGES);
  }

  /** One that keeps fewer or more pages. */
  public Layout(
      MasterClient masters, String name, Attr attr, List<ChunkPlace> chunks, int mostPages) {
    this.masters = masters;
    this.name = name;
    this.attr = attr;
    this.mostPages = mostPages;
    put(0, chunks);
  }

  /** The present version of the file at this path, pinned for this client. */
  public static MasterReply.Layout open(MasterClient masters, String path, boolean followLast)
      throws AshlarException {
    return file(
        path,
        masters.query(
            new MasterRequest.Open(path, followLast, PAGE, masters.clientId()),
            MasterReply.Layout.class));
  }

  /** The present version of a file, pinned for this client. */
  static MasterReply.Layout fetch(MasterClient masters, String name, long inode)
      throws AshlarException {
    return file(name, fetch(masters, inode));
  }

  private static MasterReply.Layout file(String name, MasterReply.Layout first)
      throws AshlarException {
    FileType type = first.attr().type();
    if (type != FileType.FILE) {
      throw new AshlarException(
          type == FileType.DIRECTORY ? ErrorCode.IS_DIRECTORY : ErrorCode.INVALID,
          name
              + " is a "
              + switch (type) {
                case FILE -> "file";
                case DIRECTORY -> "directory";
                case SYMLINK -> "symbolic link";
                case PACK -> "pack";
              }
              + ": it has no content to read");
    }
    return first;
  }

  /** The same of whatever has this inode. */
  static MasterReply.Layout fetch(MasterClient masters, long inode) throws AshlarException {
    return fetch(masters, inode, 0);
  }

  private static MasterReply.Layout fetch(MasterClient masters, long inode, int page)
      throws AshlarException {
    return masters.query(
        new MasterRequest.GetLayout(inode, page * PAGE, PAGE, masters.clientId()),
        MasterReply.Layout.class);
  }

  /** The chunk at this index, null if it is a hole. */
  public @Nullable ChunkPlace chunk(int index) throws AshlarException {
    int page = index / PAGE;
    Map<Integer, ChunkPlace> known = known(page);
    if (known == null) {
      known = fetched(page); // it may be evicted at once, which does not make a hole of it
    }
    return known.get(index);
  }

  private synchronized @Nullable Map<Integer, ChunkPlace> known(int page) {
    return pages.get(page);
  }

  /**
   * Asks again where this chunk and its neighbours are. CONFLICT if the file is no longer the
   * version that is being read.
   *
   * @return the chunk, null if it is a hole
   */
  @Nullable ChunkPlace refresh(int index) throws AshlarException {
    return fetched(index / PAGE).get(index);
  }

  /**
   * The same for what is read later. Nobody waits for it, since the masters may take long to
   * answer, or be out of reach.
   */
  void refreshSoon(int index) {
    if (refreshing.compareAndSet(false, true)) {
      masters
          .world()
          .startLight(
              "ashlar-client-layout",
              () -> {
                try {
                  var _ = refresh(index);
                } catch (AshlarException e) {
                  // Who cannot read from the places that are known asks again, and is told.
                } finally {
                  refreshing.set(false);
                }
              });
    }
  }

  private Map<Integer, ChunkPlace> fetched(int page) throws AshlarException {
    MasterReply.Layout fresh;
    try {
      fresh = fetch(masters, attr.inode(), page);
    } catch (AshlarException e) {
      throw e.code() == ErrorCode.NOT_FOUND ? changed("removed", e) : e;
    }
    if (fresh.attr().version() != attr.version()) {
      throw changed("changed", null);
    }
    return put(page, fresh.chunks());
  }

  private AshlarException changed(String how, @Nullable AshlarException cause) {
    String message =
        name + " was " + how + " while it was being read: open it again and start over";
    return cause == null
        ? new AshlarException(ErrorCode.CONFLICT, message)
        : new AshlarException(ErrorCode.CONFLICT, message, cause);
  }

  private synchronized Map<Integer, ChunkPlace> put(int page, List<ChunkPlace> chunks) {
    Map<Integer, ChunkPlace> byIndex = new HashMap<>();
    chunks.forEach(chunk -> byIndex.put(chunk.index(), chunk));
    pages.put(page, byIndex);
    return byIndex;
  }
}
