package dev.ashlar.protocol.message;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.codec.Tag;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Replies to {@link NodeRequest}. */
public sealed interface NodeReply extends MasterReply.Node {
  /**
   * The facts about an inode that {@link Attr} lacks.
   *
   * @param allocatedBytes the bytes of {@code version} that are not holes
   */
  record Details(long inode, long version, long allocatedBytes, boolean hasXattrs) {}

  /**
   * @param notFound the query's error, if it is NOT_FOUND. Other errors fail the whole request
   * @param staleLinks the positions of the links that no longer exist
   */
  @Tag(3032)
  record Answer(
      @Nullable MasterReply reply,
      @Nullable ErrorReply notFound,
      int[] staleLinks,
      List<Details> details)
      implements NodeReply {
    /** The reply to the query, or its error. */
    public MasterReply get() throws AshlarException {
      if (notFound != null) {
        throw notFound.exception();
      }
      return reply == null ? new MasterReply.Done() : reply;
    }
  }
}
