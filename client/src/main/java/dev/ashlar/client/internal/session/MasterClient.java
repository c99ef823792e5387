package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.access.RoutineActions;
import dev.ashlar.protocol.internal.concurrent.Backoff;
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
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.NodeReply;
import dev.ashlar.protocol.message.NodeRequest;
import dev.ashlar.protocol.message.PosixRequest;
import dev.ashlar.protocol.message.PreviousRequest;
import dev.ashlar.protocol.rpc.FailoverWatch;
import dev.ashlar.protocol.rpc.LeaderFinder;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import dev.ashlar.protocol.security.TlsFailure;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.LongAdder;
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
  private static final Duration PAUSE_MARGIN = Duration.ofSeconds(5);

  private final World world;
  private final RpcSender transport;
  private final LeaderFinder finder;
  private final FailoverWatch failover;
  private final OutageTracker outages;
  private final Turns leaseTurns;
  private final Duration deadline;
  private final Duration tryTimeout;
  private final String host;
  private final ClusterLevel level;
  private final AtomicReference<@Nullable CompletableFuture<Session>> opening =
      new AtomicReference<>();
  private final GuardScope guards = new GuardScope(this);
  private final SnapshotPins pins = new SnapshotPins(this);
  private final LongAdder commitSteps = new LongAdder();
  private volatile @Nullable Session session;
  private volatile long clientId;
  private volatile boolean closed;
  private volatile boolean delegating;

  /** Whether this client runs a snapshot schedule or replication rounds. */
  private volatile boolean isRoutine;

  private volatile @Nullable Duration maxOutage;

  /** Whether a request has reached {@link #maxOutage}, and no leader has answered since. */
  private volatile boolean leaderMissing;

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
    this.transport = transport;
    this.finder = finder;
    this.failover = new FailoverWatch(world, transport, finder);
    this.outages = new OutageTracker(world);
    this.leaseTurns = new Turns(Turns.MAX_RUNNING, () -> outage(deadline));
    this.deadline = deadline;
    this.tryTimeout = tryTimeout;
    this.host = host;
    this.level = new ClusterLevel(this);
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
    finder.hint("", address);
  }

  /** Sends a query that waits only two seconds for a leader. */
  <T extends MasterReply> T queryBriefly(MasterRequest request, Class<T> expected)
      throws AshlarException {
    return expect(new Attempts(BRIEF_TIMEOUT).run(request), expected, request);
  }

  /** Replaces the learned addresses by those that the leader has listed. */
  void useMasters(List<String> present) {
    finder.answered(present);
  }

  /** Why no master has served a request for at least this long; empty if one has. */
  public Optional<String> outage(Duration atLeast) {
    return outages.lasting(atLeast);
  }

  /**
   * Ends a request before its deadline once no leader has answered it for this long. Later ones
   * wait a fifth of that, because their callers may have queued behind it.
   */
  public void limitOutageWait(Duration limit) {
    maxOutage = limit;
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
      return expect(
          query(new NodeRequest.Query(clientId, List.of(), request), NodeReply.Answer.class).get(),
          expected,
          request);
    }
    T reply;
    try {
      reply = expect(new Attempts(deadline).run(request), expected, request);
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
    Attempts attempts = new Attempts(deadline);
    attempts.progress = progress;
    return expect(attempts.run(action), MasterReply.Text.class, action).text();
  }

  /** Counts the commands that have changed content, and the steps of large commands. */
  long commitSteps() {
    return commitSteps.sum();
  }

  /**
   * Submits a command, which is applied once despite retries. {@code expected} is the type of the
   * reply.
   */
  public <T extends MasterReply> T submit(Command command, Class<T> expected)
      throws AshlarException {
    // After a burst of new leases, their threads would not run in time to have them renewed.
    try (Turns.Turn _ = expected == MasterReply.Opened.class ? leaseTurns.take() : null) {
      return submit(guards.apply(command), expected, deadline, envelope(command));
    }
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
    return closed;
  }

  private <T extends MasterReply> T submit(
      Command command,
      Class<T> expected,
      Duration limit,
      UnaryOperator<MasterRequest.Submit> envelope)
      throws AshlarException {
    Session current = session();
    try {
      return submit(current, command, expected, new Attempts(limit), envelope);
    } catch (SessionExpired e) {
      if (!e.nothingHappened) {
        throw e.error;
      }
    }
    try {
      return submit(session(), command, expected, new Attempts(limit), envelope);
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
      T reply = expect(attempts.run(envelope.apply(request)), expected, request);
      if (changesContent(command)) {
        commitSteps.increment();
      }
      return reply;
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.SESSION_EXPIRED) {
        forget(s);
        throw new SessionExpired(
            attempts.outcomeUnknown ? attempts.deadlineExceeded(e) : e, attempts.sent == 1);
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
          new Attempts(deadline),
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

  private static <T extends MasterReply> T expect(Message reply, Class<T> expected, Message request)
      throws AshlarException {
    if (expected.isInstance(reply)) {
      return expected.cast(reply);
    }
    throw new AshlarException(
        ErrorCode.INTERNAL,
        "A master answered "
            + request.getClass().getSimpleName()
            + " with "
            + reply.getClass().getSimpleName()
            + ", not with "
            + expected.getSimpleName());
  }

  @Override
  public void close() {
    closed = true;
    Session last = session;
    session = null;
    if (last != null) {
      try {
        submit(
            last,
            new Command.CloseSession(),
            MasterReply.Done.class,
            new Attempts(CLOSE_TIMEOUT, true),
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

  /** The retry loop of one request. */
  private final class Attempts {
    private long startNs = world.nanoTime();
    private long lastStepNs = startNs;
    private long answeredNs = startNs;
    private final boolean brief = leaderMissing;
    private final Duration limit;

    /** The limit that ends first. */
    private Duration applied;

    private final boolean closing;
    private final Backoff backoff = new Backoff(10, 1_000);

    /** The attempts that a leader may have executed. An attempt at a follower has no effect. */
    private int sent;

    private int consecutiveFailures;

    /** The latest failure at an address that is not a guess. */
    private @Nullable AshlarException lastFailure;

    /**
     * The latest failed authentication, and the masters that have failed since one last replied.
     */
    private @Nullable AshlarException refusal;

    private final Set<String> unusable = new HashSet<>();

    private final LeaderSearch search = new LeaderSearch();

    /** Whether a master may have applied the command without confirming it. */
    private boolean outcomeUnknown;

    /** Whether the request is a change that is not always safe to repeat. */
    private boolean isChange;

    private Consumer<String> progress = _ -> {};

    Attempts(Duration limit) {
      this(limit, false);
    }

    Attempts(Duration limit, boolean closing) {
      this.limit = limit;
      applied = limit;
      this.closing = closing;
    }

    Message run(MasterRequest request) throws AshlarException {
      boolean isCommand = request instanceof MasterRequest.Submit;
      isChange = isCommand || request instanceof AdminRequest;
      while (true) {
        if (closed && !closing) {
          AshlarException over =
              new AshlarException(
                  ErrorCode.UNAVAILABLE, "This client is closed: connect a new one");
          throw outcomeUnknown ? deadlineExceeded(over) : over;
        }
        String master = finder.current();
        if (finder.isGuess(master) && !confirm(master)) {
          continue;
        }
        if (!(request instanceof AdminRequest)) {
          outages.sending(master);
        }
        try (RpcReply reply = call(master, request)) {
          leaderMissing = false;
          outages.answered();
          finder.answered(List.of());
          return reply.message();
        } catch (AshlarException e) {
          if (NarrowPolicy.offeredBy(e).isPresent()) {
            outages.answered();
            throw new AshlarException(ErrorCode.CONFLICT, e.getMessage(), e.reason(), e.argument());
          }
          outcomeUnknown |=
              isCommand && (e.code() == ErrorCode.TIMEOUT || e.code() == ErrorCode.RETRY);
          if (e.code() == ErrorCode.TIMEOUT && Thread.currentThread().isInterrupted()) {
            // The master is not at fault, so other requests stay with it.
            throw isChange
                ? new AshlarException(
                    e.code(), e.getMessage() + ", so it may or may not have happened", e)
                : e;
          }
          search.failed(master, e);
          lastFailure = e;
          checkRefused(master, e);
          if (TlsFailure.isRefusal(e)) {
            outages.failed(String.valueOf(e.getMessage()));
            backOff(next(master), e);
            continue;
          }
          switch (e.code()) {
            case NOT_LEADER ->
                outages.failed(
                    String.valueOf(e.getMessage()).isEmpty()
                        ? "the masters have no leader"
                        : "the leading master does not answer");
            case UNAVAILABLE, TIMEOUT -> outages.failed(String.valueOf(e.getMessage()));
            default -> {
              outages.answered();
              answeredNs = world.nanoTime();
              leaderMissing = false;
            }
          }
          pause(master, e);
        }
      }
    }

    private RpcReply call(String master, MasterRequest request) throws AshlarException {
      Message message = level.isKnownToBeLatest() ? request : PreviousRequest.of(request);
      if (request instanceof AdminRequest) {
        // It may take minutes, and another master would start it over.
        try {
          return transport.call(world, master, message, remaining());
        } finally {
          lastStepNs = world.nanoTime();
        }
      }
      if (request instanceof PosixRequest.ReadChanges poll && poll.metadataOnly()) {
        return failover.longPoll(
            master, request, shorter(tryTimeout.plusMillis(poll.waitMs()), remaining()));
      }
      Duration timeout = shorter(tryTimeout, remaining());
      boolean longPoll = request instanceof PosixRequest;
      return longPoll || sent > 0
          ? transport.call(world, master, message, timeout)
          : failover.call(master, message, timeout);
    }

    /** Fails once a master has refused the connection and no other one is usable. */
    private void checkRefused(String master, AshlarException e) throws AshlarException {
      if (TlsFailure.isRefusal(e)) {
        refusal = e;
      } else if (e.code() != ErrorCode.UNAVAILABLE) {
        refusal = null;
        unusable.clear();
        return;
      }
      unusable.add(master);
      if (refusal != null && !outcomeUnknown && unusable.size() >= finder.size()) {
        throw refusal;
      }
    }

    /**
     * Asks a guessed address only for its status. If it is not confirmed, moves to the next one.
     */
    private boolean confirm(String guess) throws AshlarException {
      try {
        failover.confirm(guess, shorter(tryTimeout, remaining()));
        return true;
      } catch (AshlarException e) {
        unusable.add(guess);
        AshlarException cause = lastFailure == null ? e : lastFailure;
        backOff(next(guess), cause);
        return false;
      }
    }

    /**
     * Chooses the master for the next attempt, and backs off if necessary. Throws if the error is
     * final or the deadline has passed.
     */
    private void pause(String master, AshlarException e) throws AshlarException {
      boolean wait =
          switch (e.code()) {
            case NOT_LEADER -> {
              if (finder.hint(master, e.getMessage() == null ? "" : e.getMessage().strip())) {
                yield ++consecutiveFailures > finder.size();
              }
              finder.failed(master);
              yield true;
            }
            case RETRY -> {
              if (!closing && e.reason() == ErrorReason.IN_PROGRESS) {
                startNs = world.nanoTime(); // the deadline is for masters that make no progress
                commitSteps.increment();
                progress.accept(e.getMessage());
              }
              sent++;
              yield true;
            }
            case TIMEOUT -> {
              sent++;
              yield next(master);
            }
            case UNAVAILABLE -> next(master);
            default -> {
              sent++;
              throw e;
            }
          };
      backOff(wait, e);
    }

    private void backOff(boolean wait, AshlarException e) throws AshlarException {
      if (Thread.currentThread().isInterrupted()) {
        throw outcomeUnknown ? deadlineExceeded(e) : e;
      }
      long pauseMs = wait ? backoff.nextMs(world.random()) : 0;
      if (remaining().toMillis() <= pauseMs) {
        if (!applied.equals(limit)) {
          leaderMissing = true;
        }
        throw diagnosed(deadlineExceeded(e));
      }
      if (wait) {
        Waits.sleep(world, pauseMs);
      }
    }

    /**
     * Moves to the next master. Returns true after each full round, when it is time to back off.
     */
    private boolean next(String master) {
      finder.failed(master);
      return ++consecutiveFailures % finder.size() == 0;
    }

    private AshlarException deadlineExceeded(AshlarException last) {
      return switch (outcomeUnknown ? ErrorCode.TIMEOUT : last.code()) {
        case TIMEOUT ->
            new AshlarException(
                ErrorCode.TIMEOUT,
                (isChange ? "No master confirmed the result within " : "No master answered within ")
                    + applied.toSeconds()
                    + (isChange ? " s, so the operation may or may not have happened (" : " s (")
                    + (String.valueOf(last.getMessage()).isBlank()
                        ? last.code()
                        : last.getMessage())
                    + (isChange ? "): check before retrying" : "): try again"),
                last);
        case NOT_LEADER ->
            new AshlarException(
                ErrorCode.UNAVAILABLE,
                "The masters have had no leader for "
                    + applied.toSeconds()
                    + " s: start enough of them for a majority, and check their firewalls (asked "
                    + finder.all()
                    + ")",
                last);
        default ->
            new AshlarException(
                ErrorCode.UNAVAILABLE,
                "No master could serve the request within "
                    + applied.toSeconds()
                    + " s ("
                    + last.getMessage()
                    + "): check that the masters are running and reachable at "
                    + finder.all(),
                last);
      };
    }

    /** Names a firewall as the likely cause, unless the caller must learn of an unknown outcome. */
    private AshlarException diagnosed(AshlarException failure) {
      if (isChange && failure.code() == ErrorCode.TIMEOUT) {
        return failure;
      }
      return search
          .diagnose(finder.all().size(), applied, failure)
          .map(found ->
              new AshlarException(
                  failure.code(), found.getMessage() + ". " + found.remedy(), found))
          .orElse(failure);
    }

    /** Returns the time left until the deadline, not counting pauses of this process. */
    private Duration remaining() {
      long nowNs = world.nanoTime();
      if (nowNs - lastStepNs > tryTimeout.plus(PAUSE_MARGIN).toNanos()) {
        startNs += nowNs - Math.max(lastStepNs, startNs);
      }
      lastStepNs = nowNs;
      // A command that is retried until its outcome is known has no outage limit.
      Duration outage = limit.equals(deadline) ? maxOutage : null;
      Duration left = limit.minusNanos(nowNs - startNs);
      Duration untilOutage =
          outage == null
              ? left
              : outage.dividedBy(brief ? 5 : 1).minusNanos(nowNs - Math.max(answeredNs, startNs));
      applied = outage != null && untilOutage.compareTo(left) < 0 ? outage : limit;
      return shorter(left, untilOutage);
    }
  }

  private static Duration shorter(Duration a, Duration b) {
    return a.compareTo(b) < 0 ? a : b;
  }
}
