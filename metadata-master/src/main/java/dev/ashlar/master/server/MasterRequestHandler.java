package dev.ashlar.master.server;

import dev.ashlar.master.backup.RestoredTransfer;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.leader.Allocator;
import dev.ashlar.master.leader.HeartbeatHandler;
import dev.ashlar.master.leader.JobService;
import dev.ashlar.master.leader.Leader;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.query.ChunkLocator;
import dev.ashlar.master.state.Preconditions;
import dev.ashlar.master.state.log.AccessCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.job.ProgressMeter;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommittedRequest;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.MonitorRequest;
import dev.ashlar.protocol.message.NodeRequest;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.protocol.message.PosixRequest;
import dev.ashlar.protocol.message.RecoveryRequest;
import dev.ashlar.protocol.message.SecurityRequest;
import dev.ashlar.protocol.message.StaleRequest;
import dev.ashlar.protocol.rpc.RpcHandler;
import dev.ashlar.protocol.rpc.RpcRequest;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The entry point for all RPC requests to a master. It authorizes and routes them without blocking
 * the network threads. Commands are proposed to the log. Small queries run inline if the read
 * barrier has already passed. Everything else runs on a bounded pool ({@link RequestPools}), and
 * gets RETRY if the pool's queue is full.
 */
final class MasterRequestHandler implements RpcHandler {
  private static final Logger LOG = LoggerFactory.getLogger(MasterRequestHandler.class);

  /** The longest path, in characters, that is resolved on a network thread. */
  private static final int MAX_INLINE_PATH = 256;

  /** The most chunks that are located and signed on a network thread. */
  private static final int MAX_INLINE_CHUNKS = 16;

  private static final int MAX_INLINE_LINKS = 32;

  private static final String ADMIN_BUSY = "Another administrative action is in progress";

  private final MasterConfig config;
  private final RequestPools pools;
  private volatile ConsoleLinks console = (_, _) -> "";
  private final RequestAudit audit;
  private final IdentityService identities;
  volatile LongFunction<AlertReply.Told> told = _ -> AlertReply.Told.NOBODY;
  private final ProgressMeter progress;

  /** Set before the node is supplied. The simulation has none. */
  volatile @Nullable RecoveryFence fence;

  private final QueryDispatcher queries;
  private final Supplier<@Nullable MasterNode> nodes;

  /**
   * @param nodes supplies the node, or null until Raft has started
   */
  MasterRequestHandler(
      MasterConfig config,
      RequestPools pools,
      IdentityService identities,
      Supplier<@Nullable MasterNode> nodes) {
    this.config = config;
    this.pools = pools;
    this.identities = identities;
    queries = new QueryDispatcher(identities);
    this.nodes = nodes;
    audit = new RequestAudit(nodes);
    progress = new ProgressMeter(config.name(), RealWorld.INSTANCE::nanoTime);
  }

  /** The meter that answers {@link MonitorRequest.GetProgress}. */
  ProgressMeter progress() {
    return progress;
  }

  @Override
  public void handle(RpcRequest r) {
    r.payload().release();
    try {
      Authorizer.checkRole(r);
      dispatch(r);
    } catch (AshlarException e) {
      fail(r, e);
    } catch (Refusal refusal) {
      fail(r, refusal.exception());
    }
  }

  private void dispatch(RpcRequest r) throws AshlarException {
    if (!(r.message() instanceof MasterRequest request)) {
      r.fail(
          ErrorCode.INVALID, "A master does not answer " + r.message().getClass().getSimpleName());
      return;
    }
    MasterNode node = nodes.get();
    RecoveryFence guard = fence;
    if (guard != null) {
      guard.admit(request);
    }
    if (request instanceof RecoveryRequest.GetMasterPosition && guard != null) {
      pooled(r, guard::position);
    } else if (request instanceof RecoveryRequest.ReadRestored m) {
      pooled(r, () -> RestoredTransfer.serve(config.dir(), m));
    } else if (request instanceof MasterRequest.Introduce i) {
      pooled(r, () -> identities.answer(i, node));
    } else if (request instanceof MonitorRequest.AnnounceMaster other && node != null) {
      pooled(r, () -> identities.answer(other));
    } else if (request instanceof AlertRequest.GetMasterTold m) {
      pooled(r, () -> told.apply(m.sinceMs()));
    } else if (request instanceof MonitorRequest.GetProgress) {
      pooled(r, () -> new MasterReply.Text(progress.describe()));
    } else if (node == null) {
      r.fail(
          ErrorCode.NOT_LEADER,
          ""); // still starting: the client should try another master instead of waiting
    } else {
      route(r, request, node);
    }
  }

  private void route(RpcRequest r, MasterRequest request, MasterNode node) throws AshlarException {
    Leader leader = node.leadership().leader();
    PeerIdentity sender = r.identity();
    if (leader != null && sender != null) {
      leader.credentials().note(sender);
    }
    if (request instanceof MasterRequest.GetStatus) {
      pooled(r, () -> new MasterReply.StatusReply(node.currentStatus()));
      return;
    }
    if (request instanceof MonitorRequest.CallBack m) {
      onSuccess(r, node.leadership().links().callBack(m), r::reply);
      return;
    }
    if (request instanceof MonitorRequest.SurveyLinks) {
      run(r, () -> finishLater(r, () -> node.leadership().links().run().thenApply(m -> m)));
      return;
    }
    if (request instanceof MonitorRequest.GetConsole ask) {
      pooled(r, () -> new MasterReply.Text(console.url(r, ask.login())));
      return;
    }
    if (request instanceof AdminRequest.WriteSnapshot a) {
      administer(r, a, node);
      return;
    }
    if (request instanceof StaleRequest stale) {
      pooled(
          r,
          () ->
              node.metadata()
                  .read(t -> QueryDispatcher.staleQuery(stale, t, Authorizer.restricted(r))));
      return;
    }
    if (leader == null) {
      answerWithoutLeader(r, request, node);
      return;
    }
    if (sender != null
        && (sender.role() == IdentityRole.CLIENT || sender.role() == IdentityRole.REPLICATION)
        && leader.laterChanges().isComparing()) {
      throw new AshlarException(
          ErrorCode.RETRY, "The restored masters are still looking for later revocations");
    }
    Authorizer.checkSession(r, request, node.metadata());
    switch (request) {
      case MasterRequest.Submit s -> submit(r, s, node, leader);
      case SecurityRequest s ->
          afterReadBarrier(
              r,
              node,
              leader,
              () ->
                  new SecurityService(node.metadata(), leader, config.credentials())
                      .answer(s, r.identity()));
      case PosixRequest poll -> longPoll(r, poll, node);
      case AdminRequest.ChangeDisk a when a.change() == AdminRequest.DiskChange.CLEAR ->
          onAdminThread(r, () -> new MasterReply.Text(leader.ledger().clear(a.disk())));
      case AdminRequest.ChangeDisk a ->
          onAdminThread(r, () -> new MasterReply.Text(leader.lifecycle().change(a)));
      case AdminRequest.ChangeServer a ->
          onAdminThread(r, () -> new MasterReply.Text(leader.lifecycle().change(a)));
      case AdminRequest.SetDefaultPolicy a ->
          onAdminThread(
              r, () -> new MasterReply.Text(leader.lifecycle().setDefaultPolicy(a.policy())));
      case AdminRequest.OfMasters a -> administer(r, a, node);
      case MonitorRequest.RejoinMaster m ->
          onAdminThread(r, () -> new MasterReply.Text(node.administration().rejoin(m)));
      case MasterRequest.BlockReport b ->
          onSuccess(
              r,
              node.replicator().readBarrier(),
              _ -> run(r, () -> finishLater(r, () -> leader.reports().process(b))));
      case MasterRequest.Heartbeat h -> pooled(r, () -> new HeartbeatHandler(leader).handle(h));
      case MonitorRequest.ReportTraffic t -> pooled(r, () -> leader.history().reportTraffic(t));
      case MonitorRequest.ReportJob job ->
          pooled(
              r,
              () -> new JobService(node.metadata(), leader).report(job, Authorizer.restricted(r)));
      case MonitorRequest.ReportVolumes v -> pooled(r, () -> leader.health().reportVolumes(v));
      case MonitorRequest.ReportClient m -> {
        PeerIdentity peer = Authorizer.restricted(r) == null ? null : r.identity();
        pooled(
            r,
            () -> {
              leader.processes().recordClient(m.process(), peer == null ? "" : peer.name());
              return new MonitorReply.MasterAddresses(node.status().clientAddresses());
            });
      }
      case MonitorRequest.GetMasterAddresses _ ->
          pooled(r, () -> new MonitorReply.MasterAddresses(node.status().clientAddresses()));
      case MonitorRequest.GetTrustedTime _ ->
          pooled(r, () -> new MonitorReply.TrustedTime(leader.clock().trustedMs()));
      case MasterRequest.ReportBad b ->
          pooled(
              r,
              () -> {
                if (Authorizer.mayReport(r, b, leader)) {
                  leader.reports().verify(b.disk(), List.of(b.block()));
                }
                return new MasterReply.Done();
              });
      case ExtentRequest.Renew m -> renew(r, m, node, leader);
      default ->
          afterReadBarrier(
              r, node, leader, () -> permittedAnswer(r, unwrap(request), node, leader));
    }
  }

  private void answerWithoutLeader(RpcRequest r, MasterRequest request, MasterNode node) {
    AshlarException migrating = node.leadership().migrator().refusal().orElse(null);
    if (migrating == null) {
      notLeader(r, node);
    } else if (request instanceof AdminRequest.RemoveMaster a) {
      administer(r, a, node); // the migration may be waiting for a master that is gone
    } else {
      r.fail(migrating);
    }
  }

  private static MasterRequest unwrap(MasterRequest request) {
    return switch (request) {
      case CommittedRequest c -> c.query();
      case NodeRequest.Query wrapper when wrapper.query() != null -> unwrap(wrapper.query());
      default -> request;
    };
  }

  private Message permittedAnswer(
      RpcRequest r, MasterRequest request, MasterNode node, Leader leader) throws AshlarException {
    Caller restricted = Authorizer.restricted(r);
    if (restricted != null && !RestrictedQueries.isPublic(request)) {
      return new RestrictedQueries(node.metadata(), restricted).answer(request, leader);
    }
    if (request instanceof AlertRequest.PollDeliveries poll) {
      return leader.alerts().poll(poll, r.identity());
    }
    if (request instanceof MasterRequest.GetToken) {
      int rights = BackupGuard.isTrusted(r.identity()) ? BlockToken.READ : BlockToken.INSPECT;
      return new MasterReply.TokenReply(
          leader.tokens().issue(BlockToken.ANY_CHUNK, Long.MAX_VALUE, rights, 0, 0));
    }
    BackupGuard backups = BackupGuard.of(r, node.metadata());
    if (backups == null) {
      return queries.answer(request, node, leader);
    }
    backups.check(request);
    return backups.filter(queries.answer(request, node, leader));
  }

  private void renew(RpcRequest r, ExtentRequest.Renew m, MasterNode node, Leader leader) {
    Caller restricted = Authorizer.restricted(r);
    List<ExtentRequest.Pin> pins =
        restricted == null
            ? m.pins()
            : node.metadata().read(t -> leader.contentFor(restricted).renew(t, m.pins()));
    long[] epochs = Authorizer.renewable(r, m.client(), m.epochs(), node.metadata());
    leader.content().heard(new ExtentRequest.Renew(m.client(), epochs, pins));
    afterReadBarrier(
        r,
        node,
        leader,
        () -> queries.answer(new ExtentRequest.Renew(m.client(), m.epochs(), pins), node, leader));
  }

  /** Answers a query after the read barrier. */
  private void afterReadBarrier(RpcRequest r, MasterNode node, Leader leader, Work work) {
    FileQueries files = new FileQueries(node.metadata(), leader, Authorizer.restricted(r));
    Runnable answer = () -> finishLater(r, () -> files.answer(r.message(), work::run));
    CompletableFuture<Void> barrier = node.replicator().readBarrier();
    if (barrier.isDone() && !barrier.isCompletedExceptionally() && isSmallQuery(r.message())) {
      answer.run(); // two thread handoffs would cost more than the query
    } else {
      onSuccess(r, barrier, _ -> run(r, answer));
    }
  }

  /** Continues with the result of a future, or fails the request with its error. */
  private <T> void onSuccess(RpcRequest r, CompletableFuture<T> future, Consumer<T> next) {
    var _ =
        future.whenComplete((result, failure) -> {
          if (failure == null) {
            next.accept(result);
          } else {
            fail(r, Metadata.toClientError(failure));
          }
        });
  }

  void announce(ConsoleLinks links) {
    console = links;
  }

  private void longPoll(RpcRequest r, PosixRequest poll, MasterNode node) {
    Metadata metadata = node.metadata();
    Runnable park =
        () ->
            onSuccess(
                r,
                metadata.longPolls().answer(poll),
                reply -> finish(r, () -> Authorizer.filter(r, poll, reply, metadata)));
    onSuccess(r, node.replicator().readBarrier(), _ -> run(r, park));
  }

  /** Whether the query reads only a few rows. */
  private static boolean isSmallQuery(Message request) {
    return switch (request) {
      case MasterRequest.Lookup _, MasterRequest.GetAttr _ -> true;
      case CommittedRequest c -> isSmallQuery(c.query());
      case NodeRequest.Query wrapper ->
          wrapper.links().size() <= MAX_INLINE_LINKS
              && (wrapper.query() == null || isSmallQuery(wrapper.query()));
      case MasterRequest.Resolve walk -> walk.path().length() <= MAX_INLINE_PATH;
      case ObjectRequest.Find m -> m.root().length() + m.key().length() <= MAX_INLINE_PATH;
      case ObjectRequest.ResolveObject m -> isSmallQuery(m.find());
      case ExtentRequest.GetExtents e ->
          e.limit() <= MAX_INLINE_CHUNKS && e.version() == ExtentCommand.LATEST;
      case ExtentRequest.OpenExtents o ->
          o.path().length() <= MAX_INLINE_PATH && o.limit() <= MAX_INLINE_CHUNKS;
      default -> false;
    };
  }

  private void submit(RpcRequest r, MasterRequest.Submit s, MasterNode node, Leader leader) {
    if (CommandPreparer.isRetired(s.command().unguarded())) {
      r.fail(FeatureLevel.tooOld("This client"));
      return;
    }
    String readOnly = leader.rollback().refusal(s.command());
    if (!readOnly.isEmpty()) {
      r.fail(ErrorCode.PERMISSION, readOnly);
      return;
    }
    if (s.command() instanceof Command.Guarded m && !Command.Guarded.accepts(m.command())) {
      throw Preconditions.unguardable(m.command());
    }
    // The leader's rules see only the command itself. The conditions return in the log entry.
    MasterRequest.Submit bare =
        new MasterRequest.Submit(
            s.client(),
            s.seq(),
            s.ackedBelow(),
            s.command().unguarded(),
            s.acceptsNarrow(),
            s.routine(),
            s.s3());
    CommandPreparer preparer = new CommandPreparer(r, bare, node.metadata(), leader);
    if (preparer.isSlow()) {
      run(
          r,
          () -> {
            try {
              propose(r, s, preparer.prepare(), node, leader);
            } catch (Refusal refusal) {
              fail(r, refusal.exception());
            }
          });
      return;
    }
    Command command = preparer.prepare();
    if (!Allocator.needsPlacement(command)) {
      propose(r, s, command, node, leader);
      return;
    }
    run(
        r,
        () -> {
          try {
            propose(r, s, leader.allocator().fill(command, s.acceptsNarrow()), node, leader);
          } catch (AshlarException e) {
            fail(r, e);
          }
        });
  }

  private void propose(
      RpcRequest r, MasterRequest.Submit s, Command filled, MasterNode node, Leader leader) {
    Metadata metadata = node.metadata();
    Command logged =
        s.command() instanceof Command.Guarded m
            ? new Command.Guarded(m.conditions(), filled)
            : filled;
    LogCommand entry =
        Authorizer.attribute(
            r,
            new LogCommand.ClientCommand(
                s.client(), s.seq(), s.ackedBelow(), logged, metadata.noSpace(filled)));
    var _ =
        leader
            .archive()
            .beforeChange(s.client(), filled)
            .thenCompose(_ -> leader.journalGate().before(s.client(), filled))
            .thenCompose(_ -> metadata.propose(entry))
            .thenCompose(reply -> leader.journalGate().after(filled, reply))
            .thenCompose(leader.content().versionLeases()::after)
            .thenCompose(reply -> leader.archive().beforeReply(filled, reply))
            .whenComplete((reply, failure) -> {
              audit.logDenials(r, reply);

              if (reply instanceof ExtentReply.Relocated moved
                  && moved.bytes() == 0
                  && entry instanceof AccessCommand.Authenticated sender
                  && sender.role() != IdentityRole.MASTER) {
                leader.content().requestCompaction();
              }
              if (failure != null) {
                fail(r, asUnknownOutcome(Metadata.toClientError(failure)));
              } else if (reply instanceof ErrorReply e) {
                r.fail(e.exception());
              } else {
                finish(r, () -> ChunkLocator.completeReply(reply, leader.view(), leader.tokens()));
              }
            });
  }

  /**
   * Turns NOT_LEADER into RETRY for a proposed command. The next leader may still apply it, so the
   * client must not treat it as rejected.
   */
  private static AshlarException asUnknownOutcome(AshlarException e) {
    return e.code() == ErrorCode.NOT_LEADER
        ? new AshlarException(
            ErrorCode.RETRY, "The leader changed while the command was in progress", e)
        : e;
  }

  private void administer(RpcRequest r, AdminRequest.OfMasters a, MasterNode node) {
    Work work = () -> new MasterReply.Text(node.administration().run(a));
    if (LongActions.handles(a)) {
      onSuccess(
          r, node.longActions().follow(a, () -> startLongAction(r, work), progress), r::reply);
    } else {
      onAdminThread(r, work);
    }
  }

  /** Audits the action once, although it outlasts its first request. */
  private CompletableFuture<Message> startLongAction(RpcRequest r, Work work) {
    CompletableFuture<Message> outcome = new CompletableFuture<>();
    Runnable action =
        () -> {
          audit.logAction(r, "started");
          try {
            outcome.complete(work.run());
          } catch (AshlarException | RuntimeException | VirtualMachineError | LinkageError e) {
            AshlarException error =
                e instanceof Refusal refusal ? refusal.exception() : Metadata.toClientError(e);
            audit.logAction(r, "failed: " + error.code() + " " + error.getMessage());
            outcome.completeExceptionally(error);
          }
        };
    try {
      pools.admin().execute(action);
    } catch (RejectedExecutionException e) {
      outcome.completeExceptionally(new AshlarException(ErrorCode.RETRY, ADMIN_BUSY, e));
    }
    return outcome.thenCompose(reply -> {
      audit.logAction(r, "succeeded");
      return audit.record(r, reply).thenApply(_ -> reply);
    });
  }

  private void onAdminThread(RpcRequest r, Work work) {
    try {
      pools.admin().execute(() -> finish(r, work));
    } catch (RejectedExecutionException e) {
      r.fail(ErrorCode.RETRY, ADMIN_BUSY);
    }
  }

  /** Computes the reply to a request. */
  @FunctionalInterface
  private interface Work {
    Message run() throws AshlarException;
  }

  private void pooled(RpcRequest r, Work work) {
    run(r, () -> finish(r, work));
  }

  private void run(RpcRequest r, Runnable work) {
    try {
      pools.poolFor(r.message()).execute(work);
    } catch (RejectedExecutionException e) {
      r.fail(ErrorCode.RETRY, "Master " + config.name() + " has too much to do");
    }
  }

  /** Computes a reply that may complete later. */
  @FunctionalInterface
  private interface DeferredWork {
    CompletableFuture<Message> run() throws AshlarException;
  }

  private void finish(RpcRequest r, Work work) {
    finishLater(r, () -> CompletableFuture.completedFuture(work.run()));
  }

  private void finishLater(RpcRequest r, DeferredWork work) {
    CompletableFuture<Message> reply;
    audit.logAction(r, "started");
    try {
      reply = work.run();
    } catch (Refusal refusal) {
      fail(r, refusal.exception());
      return;
    } catch (AshlarException e) {
      audit.logAction(r, "failed: " + e.code() + " " + e.getMessage());
      fail(r, e);
      return;
    } catch (RuntimeException | VirtualMachineError | LinkageError e) {
      LOG.error(
          "{} met a bug while it answered {}",
          config.name(),
          r.message().getClass().getSimpleName(),
          e);
      r.fail(ErrorCode.INTERNAL, "The master met a bug: " + e);
      return;
    }
    onSuccess(
        r,
        reply,
        message -> {
          audit.logAction(r, "succeeded");
          Message shown =
              Authorizer.restricted(r) == null ? message : RestrictedQueries.redact(message);
          var _ = audit.record(r, message).thenRun(() -> r.reply(shown));
        });
  }

  private void fail(RpcRequest r, AshlarException e) {
    MasterNode node = nodes.get();
    if (e.code() == ErrorCode.NOT_LEADER && node != null) {
      notLeader(r, node);
    } else {
      audit.logDenials(r, ErrorReply.of(e));
      r.fail(e);
    }
  }

  private void notLeader(RpcRequest r, MasterNode node) {
    String leader = node.replicator().leader();
    if (leader.equals(config.name())) {
      r.fail(ErrorCode.RETRY, "Master " + config.name() + " is about to lead");
    } else {
      run(r, () -> r.fail(ErrorCode.NOT_LEADER, node.administration().addressOf(leader)));
    }
  }
}
