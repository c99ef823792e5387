package dev.ashlar.master.server;

import dev.ashlar.master.journal.JournalGate;
import dev.ashlar.master.leader.Leader;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.query.QueryFootprint;
import dev.ashlar.master.query.QueryTargets;
import dev.ashlar.master.state.access.QueryGuard;
import dev.ashlar.master.state.lease.DelegationTable;
import dev.ashlar.master.state.log.PosixLogCommand;
import dev.ashlar.master.state.lookup.NamespaceQueries;
import dev.ashlar.master.state.posix.Delegations;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.NodeReply;
import dev.ashlar.protocol.message.NodeRequest;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.protocol.message.TreeRequest;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Answers a query once the journaled and delegated changes that it would show are committed. For a
 * caching client's {@link NodeRequest.Query}, it also revalidates the cached directory entries.
 *
 * @param restricted the sender, if it has a uid, path or volume
 */
record FileQueries(Metadata metadata, Leader leader, @Nullable Caller restricted) {
  CompletableFuture<Message> answer(Message request, JournalGate.Query query)
      throws AshlarException {
    if (!(request instanceof NodeRequest.Query wrapper)) {
      return gated(0, request, query);
    }
    MasterRequest inner = wrapper.query();
    if (wrapper.links().size() > NodeRequest.MAX_LINKS
        || (inner != null && !NodeRequest.Query.accepts(inner))) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "A query must be about files, and have at most " + NodeRequest.MAX_LINKS + " links");
    }
    CompletableFuture<Message> reply;
    try {
      reply =
          inner == null
              ? CompletableFuture.completedFuture(new MasterReply.Done())
              : gated(wrapper.client(), inner, query);
    } catch (AshlarException e) {
      reply = CompletableFuture.failedFuture(e);
    }
    return reply.handle((message, failure) -> {
      if (failure == null) {
        return complete(wrapper, (MasterReply) message, null);
      }
      AshlarException error = Metadata.toClientError(failure);
      if (error.code() != ErrorCode.NOT_FOUND) {
        throw new CompletionException(error);
      }
      return complete(wrapper, null, ErrorReply.of(error));
    });
  }

  private CompletableFuture<Message> gated(long client, Message request, JournalGate.Query query)
      throws AshlarException {
    try {
      if (request instanceof MasterRequest m
          && (NodeRequest.Query.accepts(m)
              || m instanceof TreeRequest
              || m instanceof ObjectRequest)) {
        recallDelegations(client, m, query);
      }
      return leader.journalGate().answer(request, query);
    } catch (Refusal refusal) {
      throw refusal.exception();
    }
  }

  /** Fails with RETRY while the answer depends on operations that another client has queued. */
  private void recallDelegations(long client, MasterRequest request, JournalGate.Query query)
      throws AshlarException {
    List<DelegationTable.Row> delegations =
        metadata.read(
            t -> QueryTargets.delegations(t, client, QueryFootprint.of(request).delegations()));
    if (delegations.isEmpty() || leader.rollback().held()) {
      return;
    }
    if (restricted != null
        && metadata.read(
            t -> delegations.stream().anyMatch(row -> DelegationTable.isLapsed(t, row)))) {
      requirePermission(query); // revoking loses data
    }
    for (DelegationTable.Row row : delegations) {
      if (metadata.read(t -> DelegationTable.needsRecall(t, row))) {
        var _ = metadata.propose(new PosixLogCommand.RecallDelegation(row.end()));
      }
    }
    throw new AshlarException(Delegations.RECALLED.code(), Delegations.RECALLED.detail());
  }

  private static void requirePermission(JournalGate.Query query) throws AshlarException {
    try {
      var _ = query.run();
    } catch (AshlarException | Refusal e) {
      AshlarException error =
          e instanceof Refusal refusal ? refusal.exception() : (AshlarException) e;
      if (error.code() == ErrorCode.PERMISSION) {
        throw error;
      }
    }
  }

  private Message complete(
      NodeRequest.Query request, @Nullable MasterReply reply, @Nullable ErrorReply notFound) {
    Stream<Attr> shown =
        switch (reply) {
          case MasterReply.AttrReply m -> Stream.of(m.attr());
          case MasterReply.Entries m -> m.entries().stream().map(MasterReply.Entry::attr);
          case null, default -> Stream.empty();
        };
    List<NodeRequest.Link> links = request.links();
    // A failed lookup usually precedes a create, which needs to know if the directory has an ACL.
    long searched =
        notFound != null && request.query() instanceof MasterRequest.Lookup lookup
            ? lookup.parent()
            : 0;
    return metadata.read(t ->
        new NodeReply.Answer(
            reply,
            notFound,
            IntStream.range(0, links.size()).filter(i -> !exists(t, links.get(i))).toArray(),
            Stream.concat(shown, Stream.ofNullable(t.inode(searched)).map(InodeRow::attr))
                .map(new NamespaceQueries(t)::details)
                .flatMap(Optional::stream)
                .toList()));
  }

  /** A name that the sender may not look up counts as missing. */
  private boolean exists(Tables t, NodeRequest.Link link) {
    try {
      Attr found =
          restricted == null
              ? new NamespaceQueries(t).lookup(link.parent(), link.name())
              : new QueryGuard(t, restricted)
                  .lookup(new MasterRequest.Lookup(link.parent(), link.name()));
      return found.inode() == link.inode();
    } catch (Refusal e) {
      return false;
    }
  }
}
