package dev.ashlar.client.internal.session;

import dev.ashlar.client.previous.PreviousMasters;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Backoff;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.PosixRequest;
import dev.ashlar.protocol.rpc.LeaderFinder;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.security.TlsFailure;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The retry loop of one request. It follows the leader, backs off, and gives up at the deadline
 * with an error that says whether the request may have taken effect. Not thread-safe.
 */
final class Attempts {
  private static final Duration PAUSE_MARGIN = Duration.ofSeconds(5);

  private final MasterConnection connection;
  private final World world;
  private final LeaderFinder finder;
  private final OutageTracker outages;
  private long startNs;
  private long lastStepNs;
  private long answeredNs;
  private final boolean brief;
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

  /** The latest failed authentication, and the masters that have failed since one last replied. */
  private @Nullable AshlarException refusal;

  private final Set<String> unusable = new HashSet<>();

  private final LeaderSearch search = new LeaderSearch();

  /** Whether a master may have applied the command without confirming it. */
  private boolean outcomeUnknown;

  /** Whether the request is a change that is not always safe to repeat. */
  private boolean isChange;

  private Consumer<String> progress = _ -> {};

  Attempts(MasterConnection connection) {
    this(connection, connection.deadline);
  }

  Attempts(MasterConnection connection, Duration limit) {
    this(connection, limit, false);
  }

  /** If {@code closing}, the request is sent although the client is closed. */
  Attempts(MasterConnection connection, Duration limit, boolean closing) {
    this.connection = connection;
    this.world = connection.world;
    this.finder = connection.finder;
    this.outages = connection.outages;
    this.limit = limit;
    this.closing = closing;
    applied = limit;
    brief = connection.leaderMissing;
    startNs = world.nanoTime();
    lastStepNs = startNs;
    answeredNs = startNs;
  }

  /** Passes the masters' reports of progress on. Each of them renews the deadline. */
  void onProgress(Consumer<String> listener) {
    progress = listener;
  }

  /** Whether a master may have applied the command without confirming it. */
  boolean isOutcomeUnknown() {
    return outcomeUnknown;
  }

  /** Whether a leader may have executed only the last attempt. */
  boolean wasSentOnce() {
    return sent == 1;
  }

  /** Sends the request until the leader answers. {@code expected} is the type of the reply. */
  <T extends MasterReply> T run(MasterRequest request, Class<T> expected) throws AshlarException {
    return expect(run(request), expected, request);
  }

  private Message run(MasterRequest request) throws AshlarException {
    boolean isCommand = request instanceof MasterRequest.Submit;
    isChange = isCommand || request instanceof AdminRequest;
    while (true) {
      if (connection.closed && !closing) {
        AshlarException over =
            new AshlarException(ErrorCode.UNAVAILABLE, "This client is closed: connect a new one");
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
        connection.leaderMissing = false;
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
            connection.leaderMissing = false;
          }
        }
        pause(master, e);
      }
    }
  }

  private RpcReply call(String master, MasterRequest request) throws AshlarException {
    Message message = PreviousMasters.form(request, connection.knownLevel.get());
    if (request instanceof AdminRequest) {
      // It may take minutes, and another master would start it over.
      try {
        return connection.transport.call(world, master, message, remaining());
      } finally {
        lastStepNs = world.nanoTime();
      }
    }
    if (request instanceof PosixRequest.ReadChanges poll && poll.metadataOnly()) {
      return connection.failover.longPoll(
          master, request, shorter(connection.tryTimeout.plusMillis(poll.waitMs()), remaining()));
    }
    Duration timeout = shorter(connection.tryTimeout, remaining());
    boolean longPoll = request instanceof PosixRequest;
    return longPoll || sent > 0
        ? connection.transport.call(world, master, message, timeout)
        : connection.failover.call(master, message, timeout);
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

  /** Asks a guessed address only for its status. If it is not confirmed, moves to the next one. */
  private boolean confirm(String guess) throws AshlarException {
    try {
      connection.failover.confirm(guess, shorter(connection.tryTimeout, remaining()));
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
              connection.commitSteps.increment();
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
        connection.leaderMissing = true;
      }
      throw diagnosed(deadlineExceeded(e));
    }
    if (wait) {
      Waits.sleep(world, pauseMs);
    }
  }

  /** Moves to the next master. Returns true after each full round, when it is time to back off. */
  private boolean next(String master) {
    finder.failed(master);
    return ++consecutiveFailures % finder.size() == 0;
  }

  AshlarException deadlineExceeded(AshlarException last) {
    return switch (outcomeUnknown ? ErrorCode.TIMEOUT : last.code()) {
      case TIMEOUT ->
          new AshlarException(
              ErrorCode.TIMEOUT,
              (isChange ? "No master confirmed the result within " : "No master answered within ")
                  + applied.toSeconds()
                  + (isChange ? " s, so the operation may or may not have happened (" : " s (")
                  + (String.valueOf(last.getMessage()).isBlank() ? last.code() : last.getMessage())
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
            new AshlarException(failure.code(), found.getMessage() + ". " + found.remedy(), found))
        .orElse(failure);
  }

  /** Returns the time left until the deadline, not counting pauses of this process. */
  private Duration remaining() {
    long nowNs = world.nanoTime();
    if (nowNs - lastStepNs > connection.tryTimeout.plus(PAUSE_MARGIN).toNanos()) {
      startNs += nowNs - Math.max(lastStepNs, startNs);
    }
    lastStepNs = nowNs;
    // A command that is retried until its outcome is known has no outage limit.
    Duration outage = limit.equals(connection.deadline) ? connection.maxOutage : null;
    Duration left = limit.minusNanos(nowNs - startNs);
    Duration untilOutage =
        outage == null
            ? left
            : outage.dividedBy(brief ? 5 : 1).minusNanos(nowNs - Math.max(answeredNs, startNs));
    applied = outage != null && untilOutage.compareTo(left) < 0 ? outage : limit;
    return shorter(left, untilOutage);
  }

  static <T extends MasterReply> T expect(Message reply, Class<T> expected, Message request)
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

  private static Duration shorter(Duration a, Duration b) {
    return a.compareTo(b) < 0 ? a : b;
  }
}
