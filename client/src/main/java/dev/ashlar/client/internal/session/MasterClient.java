package dev.ashlar.client.internal.session;

import dev.ashlar.client.previous.ClientSideGuards;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.access.RoutineActions;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.concurrent.Turns;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentReply.FilesCommitted;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.NodeReply;
import dev.ashlar.protocol.message.NodeRequest;
import dev.ashlar.protocol.message.Precondition;
import dev.ashlar.protocol.rpc.LeaderFinder;
import dev.ashlar.protocol.rpc.RpcSender;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Sends requests to the leading master. It finds the leader and retries until the deadline.
 * Commands are numbered within a session, so that a retried command takes effect once. Thread-safe;
 * blocks only the calling thread.
 */
public final class MasterClient implements AutoCloseable {
  /** How long {@link #close} tries to end the session, which otherwise expires. */
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(2);

  private static final Duration BRIEF_TIMEOUT = Duration.ofSeconds(2);

  private final World world;
  private final MasterConnection connection;
  private final Turns leaseTurns;
  private final Duration deadline;
  private final String host;
  private final ClusterLevel level;
  private final AtomicReference<@Nullable CompletableFuture<Session>> opening =
      new AtomicReference<>();
  private final GuardScope guards = new GuardScope();
  private final SnapshotPins pins;
  private volatile @Nullable Session session;
  private volatile long clientId;
  private volatile boolean delegating;

  /** Whether this client runs a snapshot schedule or replication rounds. */
  private volatile boolean isRoutine;

  /** A session that is open at the masters. */
  private record Session(long client, SeqWindow window) {}

  public MasterClient(
      World world,
      RpcSender transport,
      LeaderFinder finder,
      Duration deadline,
      Duration tryTimeout,
      String host) {
    this.world = world;
    this.clientId = newId(world);
    this.connection = new MasterConnection(world, transport, finder, deadline, tryTimeout);
    this.leaseTurns = new Turns(Turns.MAX_RUNNING, () -> outage(deadline));
    this.deadline = deadline;
    this.host = host;
    this.level = new ClusterLevel(connection);
    this.pins = new SnapshotPins(connection);
  }

  public ClusterLevel level() {
    return level;
  }

  /** Identifies this client in commands, leases and pins. It changes when a session expires. */
  public long clientId() {
    return clientId;
  }

  public GuardScope guards() {
    return guards;
  }

  public SnapshotPins pins() {
    return pins;
  }

  public World world() {
    return world;
  }

  /** Sends the next request to {@code address}, which a master has named as the leader. */
  public void preferLeader(String address) {
    connection.finder.hint("", address);
  }

  /** Sends a query that waits only two seconds for a leader. */
  <T extends MasterReply> T queryBriefly(MasterRequest request, Class<T> expected)
      throws AshlarException {
    return new Attempts(connection, BRIEF_TIMEOUT).run(request, expected);
  }

  /** Replaces the learned addresses by those that the leader has listed. */
  void useMasters(List<String> present) {
    connection.finder.answered(present);
  }

  /** Why no master has served a request for at least this long; empty if one has. */
  public Optional<String> outage(Duration atLeast) {
    return connection.outages.lasting(atLeast);
  }

  /**
   * Ends a request before its deadline once no leader has answered it for this long. Later ones
   * wait a fifth of that, because their callers may have queued behind it.
   */
  public void limitOutageWait(Duration limit) {
    connection.maxOutage = limit;
  }

  /**
   * Names this client in its queries from now on, so that they do not recall its own delegations.
   */
  public void identifyQueries() {
    delegating = true;
  }

  /** Sends later commands about snapshots as routine. */
  public void markAsRoutine() {
    isRoutine = true;
  }

  /** Sends a query to the leader. {@code expected} is the type of the reply. */
  public <T extends MasterReply> T query(MasterRequest request, Class<T> expected)
      throws AshlarException {
    if (delegating && NodeRequest.Query.accepts(request)) {
      return Attempts.expect(
          query(new NodeRequest.Query(clientId, List.of(), request), NodeReply.Answer.class).get(),
          expected,
          request);
    }
    T reply;
    try {
      reply = new Attempts(connection).run(request, expected);
    } catch (AshlarException e) {
      if (!Retry.isOutage(e)) {
        pins.confirm(request); // a name that is missing is an answer too
      }
      throw e;
    }
    pins.confirm(request);
    return reply;
  }

  /** Runs an administrative action. The masters' reports of its progress renew the deadline. */
  public String administer(AdminRequest action, Consumer<String> progress) throws AshlarException {
    Attempts attempts = new Attempts(connection);
    attempts.onProgress(progress);
    return attempts.run(action, MasterReply.Text.class).text();
  }

  /** Counts the commands that have changed content, and the steps of large commands. */
  long commitSteps() {
    return connection.commitSteps.sum();
  }

  /**
   * Submits a command, which is applied once despite retries. {@code expected} is the type of the
   * reply.
   */
  public <T extends MasterReply> T submit(Command command, Class<T> expected)
      throws AshlarException {
    // After a burst of new leases, their threads would not run in time to have them renewed.
    try (Turns.Turn _ = expected == MasterReply.Opened.class ? leaseTurns.take() : null) {
      return submit(guarded(command), expected, deadline, envelope(command));
    }
  }

  /** Adds the conditions of the calling thread's guards to a command. */
  private Command guarded(Command command) throws AshlarException {
    List<Precondition> conditions = guards.conditions();
    if (conditions.isEmpty() || !Command.Guarded.accepts(command)) {
      return command;
    }
    if (ClientSideGuards.areNeeded(level.recent())) {
      new ClientSideGuards(this::query).check(conditions);
      return command;
    }
    return new Command.Guarded(conditions, command);
  }

  private UnaryOperator<MasterRequest.Submit> envelope(Command command) {
    return isRoutine && (RoutineActions.covers(command) || RoutineActions.replacesVolume(command))
        ? plain -> plain.acceptingNarrow().asRoutine()
        : MasterRequest.Submit::acceptingNarrow;
  }

  /** Like {@link #submit}, for an allocation that gets its own policy whenever that is writable. */
  public <T extends MasterReply> T submitDecliningNarrowCodes(Command command, Class<T> expected)
      throws AshlarException {
    return submit(command, expected, deadline, plain -> plain);
  }

  /** Like {@link #submit}, for an S3 request. */
  public <T extends MasterReply> T submitForKey(
      String key, String bucket, Command command, Class<T> expected) throws AshlarException {
    return submit(
        command,
        expected,
        deadline,
        plain -> plain.acceptingNarrow().forS3(new MasterRequest.S3Origin(key, bucket)));
  }

  /**
   * Like {@link #submit}, but retries until the outcome is known, the session has expired or this
   * client is closed. For background threads, whose callers have their own deadline.
   */
  public <T extends MasterReply> T submitUntilDecided(Command command, Class<T> expected)
      throws AshlarException {
    return submit(
        command, expected, Duration.ofNanos(Long.MAX_VALUE), MasterRequest.Submit::acceptingNarrow);
  }

  public FilesCommitted commit(CommitFiles commit) throws AshlarException {
    return submit(commit, FilesCommitted.class);
  }

  /** Submits a command without a result. */
  public void run(Command command) throws AshlarException {
    submit(command, MasterReply.Done.class);
  }

  /** Submits a command that returns the changed attributes. */
  public Attr change(Command command) throws AshlarException {
    return submit(command, MasterReply.AttrReply.class).attr();
  }

  /** Sends a query that either succeeds or fails. */
  public void confirm(MasterRequest request) throws AshlarException {
    query(request, MasterReply.Done.class);
  }

  public Attr attr(MasterRequest request) throws AshlarException {
    return query(request, MasterReply.AttrReply.class).attr();
  }

  public Attr getattr(long inode) throws AshlarException {
    return attr(new MasterRequest.GetAttr(inode));
  }

  public Attr lookup(long parent, String name) throws AshlarException {
    return attr(new MasterRequest.Lookup(parent, name));
  }

  public ExtentReply.FileUsage usage(long inode) throws AshlarException {
    return query(new ExtentRequest.GetUsage(inode), ExtentReply.FileUsage.class);
  }

  public boolean isClosed() {
    return connection.closed;
  }

  private <T extends MasterReply> T submit(
      Command command,
      Class<T> expected,
      Duration limit,
      UnaryOperator<MasterRequest.Submit> envelope)
      throws AshlarException {
    Session current = session();
    try {
      return submit(current, command, expected, new Attempts(connection, limit), envelope);
    } catch (SessionExpired e) {
      if (!e.nothingHappened) {
        throw e.error;
      }
    }
    try {
      return submit(session(), command, expected, new Attempts(connection, limit), envelope);
    } catch (SessionExpired e) {
      throw e.error;
    }
  }

  private <T extends MasterReply> T submit(
      Session s,
      Command command,
      Class<T> expected,
      Attempts attempts,
      UnaryOperator<MasterRequest.Submit> envelope)
      throws AshlarException {
    long seq = s.window.begin();
    try {
      MasterRequest.Submit request =
          new MasterRequest.Submit(s.client, seq, s.window.ackedBelow(), command);
      T reply = attempts.run(envelope.apply(request), expected);
      if (changesContent(command)) {
        connection.commitSteps.increment();
      }
      return reply;
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.SESSION_EXPIRED) {
        forget(s);
        throw new SessionExpired(
            attempts.isOutcomeUnknown() ? attempts.deadlineExceeded(e) : e, attempts.wasSentOnce());
      }
      throw e;
    } finally {
      s.window.end(seq);
    }
  }

  /** Other commands, such as allocations, also succeed while every write fails. */
  private static boolean changesContent(Command command) {
    return command instanceof CommitFiles
        || command instanceof ExtentCommand.StageEdits
        || command instanceof ExtentCommand.CloneRange;
  }

  /** Returns the session. If there is none, one thread opens it and the others wait. */
  private Session session() throws AshlarException {
    Session current = session;
    if (current != null) {
      return current;
    }
    CompletableFuture<Session> created = new CompletableFuture<>();
    CompletableFuture<Session> others = opening.compareAndExchange(null, created);
    if (others != null) {
      try {
        return awaitSession(others);
      } catch (CancellationException e) {
        return session(); // the opener was interrupted, which must not fail other threads
      }
    }
    Session faster = session; // another thread may have just opened it
    if (faster == null) {
      return open(created);
    }
    opening.set(null);
    created.complete(faster);
    return faster;
  }

  private Session open(CompletableFuture<Session> outcome) throws AshlarException {
    try {
      // An older cluster would apply the commands without the guards on which this client relies.
      level.requireSupported();
      Session fresh = new Session(clientId, new SeqWindow());
      submit(
          fresh,
          new Command.OpenSession(host),
          MasterReply.Done.class,
          new Attempts(connection),
          plain -> plain);
      session = fresh;
      outcome.complete(fresh);
      return fresh;
    } catch (SessionExpired e) {
      outcome.completeExceptionally(e.error);
      throw e.error;
    } catch (AshlarException | RuntimeException e) {
      if (!Thread.currentThread().isInterrupted()) {
        outcome.completeExceptionally(e);
      }
      throw e;
    } finally {
      opening.set(null);
      outcome.cancel(false); // unless it is complete
    }
  }

  private Session awaitSession(CompletableFuture<Session> outcome) throws AshlarException {
    try {
      return world.await(outcome, 2 * deadline.toNanos());
    } catch (ExecutionException e) {
      throw e.getCause() instanceof AshlarException a
          ? new AshlarException(a.code(), a.getMessage(), a)
          : new AshlarException(ErrorCode.INTERNAL, "Opening a session failed: " + e, e);
    } catch (TimeoutException e) {
      throw new AshlarException(
          ErrorCode.UNAVAILABLE, "No session with the masters could be opened", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AshlarException(ErrorCode.UNAVAILABLE, "Interrupted while a session was opened", e);
    }
  }

  private synchronized void forget(Session lost) {
    if (clientId == lost.client) {
      clientId =
          newId(world); // first, because a thread that finds no session opens one with this id
      session = null;
    }
  }

  private static long newId(World world) {
    return world.random().nextLong(1, Long.MAX_VALUE);
  }

  @Override
  public void close() {
    connection.closed = true;
    Session last = session;
    session = null;
    if (last != null) {
      try {
        submit(
            last,
            new Command.CloseSession(),
            MasterReply.Done.class,
            new Attempts(connection, CLOSE_TIMEOUT, true),
            plain -> plain);
      } catch (AshlarException | SessionExpired e) {
        // The session and its leases expire.
      }
    }
  }

  /**
   * Signals an expired session. It is not an AshlarException, so that it cannot be mistaken for a
   * reply.
   */
  private static final class SessionExpired extends RuntimeException {
    private static final long serialVersionUID = 1L;
    private final AshlarException error;
    private final boolean nothingHappened;

    SessionExpired(AshlarException error, boolean nothingHappened) {
      super(error);
      this.error = error;
      this.nothingHappened = nothingHappened;
    }
  }
}
