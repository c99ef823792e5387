package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Queries of clients that cache names and attributes. */
public sealed interface NodeRequest extends MasterRequest.Node {
  /** The most links in one query. */
  int MAX_LINKS = 1_024;

  /** A directory entry as the client remembers it. */
  record Link(long parent, String name, long inode) {}

  /**
   * Checks links, and answers a query with the details of the inodes that it shows. Answered by
   * {@link NodeReply.Answer}.
   *
   * @param client the sender's session, whose own delegations need no recall
   * @param query null to check only the links
   */
  @Tag(3030)
  @Needs(Privilege.READ_FILES)
  record Query(long client, List<Link> links, @Nullable MasterRequest query)
      implements NodeRequest {
    /** Whether a request reads names, attributes or content, and so can be the {@link #query}. */
    public static boolean accepts(Message request) {
      return switch (request) {
        case MasterRequest.Resolve _,
            MasterRequest.Lookup _,
            MasterRequest.GetAttr _,
            MasterRequest.ReadDir _,
            MasterRequest.ReadLink _,
            MasterRequest.GetXattr _,
            MasterRequest.ListXattrs _,
            ExtentRequest.OpenExtents _,
            ExtentRequest.GetExtents _,
            ExtentRequest.GetUsage _,
            CommittedRequest _ ->
            true;
        default -> false;
      };
    }
  }

  /** The last attributes of a deleted file that a reader has pinned. Answered by AttrReply. */
  @Tag(3031)
  @Needs(Privilege.READ_FILES)
  record GetDeleted(long inode) implements NodeRequest {}
}
