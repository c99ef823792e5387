package dev.ashlar.client.internal.read;

import dev.ashlar.client.internal.buffer.RangeMap;
import dev.ashlar.client.internal.session.MasterClient;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One page of a file's extent map, as fetched from a master.
 *
 * @param attr null unless {@code version} is the current one
 * @param extents extents and holes without gaps, at least one, from the requested offset
 */
public record ExtentPage(@Nullable Attr attr, long version, List<Extent> extents) {
  /** Masters answer a page of this many extents without queueing it. */
  static final int SMALL = 16;

  /** The page size for scans. */
  public static final int LARGE = 1_000;

  /** Sends a query to the masters, possibly together with others. */
  @FunctionalInterface
  public interface Sender {
    MasterReply query(MasterRequest request) throws AshlarException;
  }

  /** The offset of the next page; {@link Long#MAX_VALUE} after the last. */
  public long end() {
    return extents.getLast().end();
  }

  /** The first page of the current version of a path, pinned. */
  static ExtentPage open(MasterClient masters, String path, boolean followLast)
      throws AshlarException {
    MasterRequest request =
        new ExtentRequest.OpenExtents(path, followLast, SMALL, masters.clientId());
    return of(masters.query(request, ExtentReply.Extents.class), 0);
  }

  /**
   * A page of the given version, pinned. A master that predates extents returns the current one.
   */
  static ExtentPage pinned(MasterClient masters, long inode, long version, long offset, int limit)
      throws AshlarException {
    return query(
        masters,
        new ExtentRequest.GetExtents(
            inode, version, offset, Long.MAX_VALUE, limit, masters.clientId()));
  }

  /** The first page of the current version of an inode, pinned. */
  static ExtentPage open(Sender sender, long client, long inode) throws AshlarException {
    MasterRequest request =
        new ExtentRequest.GetExtents(inode, ExtentCommand.LATEST, 0, Long.MAX_VALUE, SMALL, client);
    return of((ExtentReply.Extents) sender.query(request), 0);
  }

  /** A page of the current version, not pinned. */
  public static ExtentPage latest(MasterClient masters, long inode, long offset, int limit)
      throws AshlarException {
    return query(
        masters,
        new ExtentRequest.GetExtents(
            inode, ExtentCommand.LATEST, offset, Long.MAX_VALUE, limit, 0));
  }

  private static ExtentPage query(MasterClient masters, ExtentRequest.GetExtents request)
      throws AshlarException {
    return of(masters.query(request, ExtentReply.Extents.class), request.offset());
  }

  public static ExtentPage of(ExtentReply.Extents reply, long offset) throws AshlarException {
    List<StoredChunk> chunks = new ArrayList<>();
    for (ExtentReply.Chunk chunk : reply.chunks()) {
      chunks.add(StoredChunk.of(chunk));
    }
    List<Extent> data =
        reply.extents().stream()
            .map(e -> new Extent(e.offset(), e.end(), chunks.get(e.chunk()), e.chunkOffset()))
            .toList();
    return new ExtentPage(reply.attr(), reply.version(), withHoles(data, offset, reply.end()));
  }

  private static List<Extent> withHoles(List<Extent> data, long from, long to)
      throws AshlarException {
    if (to <= from) {
      throw new AshlarException(
          ErrorCode.INTERNAL, "The master returned an empty page of extents at offset " + from);
    }
    RangeMap<Extent> all = new RangeMap<>();
    all.put(Extent.hole(from, to));
    data.stream().filter(extent -> extent.length() > 0).forEach(all::put);
    return all.within(from, to);
  }
}
