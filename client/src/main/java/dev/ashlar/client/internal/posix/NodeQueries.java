package dev.ashlar.client.internal.posix;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.MasterClient;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.bounded.BoundedMap;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.NodeReply;
import dev.ashlar.protocol.message.NodeRequest;
import java.util.List;
import java.util.Objects;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * Sends name and attribute queries. It caches the extra details in replies (allocated bytes,
 * absence of extended attributes) to save later requests. Thread-safe.
 */
public final class NodeQueries {
  private static final int MAX_DETAILS = 65_536;

  /** How long the absence of extended attributes is believed. */
  private static final long MAX_AGE_NS = 400_000_000;

  private record Known(NodeReply.Details details, long askedNs) {}

  private final ClientServices services;
  private final SequencedMap<Long, Known> known = new BoundedMap<>(MAX_DETAILS);

  /** When this client last finished setting an extended attribute. Earlier answers may lack it. */
  private long xattrSetNs;

  public NodeQueries(ClientServices services) {
    this.services = services;
    this.xattrSetNs = services.world().nanoTime() - 1;
  }

  public <T extends MasterReply> T query(MasterRequest query, Class<T> reply)
      throws AshlarException {
    return reply.cast(ask(query, List.of()).get());
  }

  /** Answers a query, if there is one, and checks up to {@link NodeRequest#MAX_LINKS} links. */
  public NodeReply.Answer ask(@Nullable MasterRequest query, List<NodeRequest.Link> links)
      throws AshlarException {
    long askedNs = services.world().nanoTime();
    MasterClient masters = services.masters();
    NodeReply.Answer answer =
        masters.query(
            new NodeRequest.Query(masters.clientId(), links, query), NodeReply.Answer.class);
    answer.details().forEach(details -> remember(new Known(details, askedNs)));
    return answer;
  }

  private synchronized void remember(Known fact) {
    known.putLast(fact.details.inode(), fact);
  }

  private synchronized @Nullable Known find(long inode) {
    return known.get(inode);
  }

  /** The committed bytes of a file that are not holes; its size if that is not known. */
  public long allocatedBytes(Attr file) throws AshlarException {
    Known fact = find(file.inode());
    if (fact != null && fact.details.version() == file.version()) {
      return fact.details.allocatedBytes();
    }
    ExtentReply.FileUsage usage =
        Calls.orNull(() -> services.masters().usage(file.inode()), ErrorCode.NOT_FOUND);
    if (usage == null || usage.attr().version() != file.version()) {
      return file.size();
    }
    long bytes = usage.usage().allocatedBytes();
    rememberAllocated(file, bytes);
    return bytes;
  }

  public synchronized void rememberAllocated(Attr file, long bytes) {
    Known fact = known.get(file.inode());
    remember(
        new Known(
            new NodeReply.Details(
                file.inode(), file.version(), bytes, fact == null || fact.details.hasXattrs()),
            fact == null ? 0 : fact.askedNs));
  }

  /** Whether an inode had no extended attributes a moment ago. */
  public synchronized boolean lacksXattrs(long inode) {
    Known fact = known.get(inode);
    return fact != null
        && !fact.details.hasXattrs()
        && fact.askedNs - xattrSetNs > 0
        && services.world().nanoTime() - fact.askedNs < MAX_AGE_NS;
  }

  public synchronized void xattrWasSet() {
    xattrSetNs = services.world().nanoTime();
  }

  /** Notes a new inode, which has no extended attributes unless it inherits an ACL. */
  public synchronized void created(long parent, Attr attr) {
    if (lacksXattrs(parent)) {
      remember(
          new Known(
              new NodeReply.Details(attr.inode(), attr.version(), 0, false),
              Objects.requireNonNull(known.get(parent)).askedNs));
    }
  }
}
