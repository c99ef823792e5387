package dev.ashlar.client.internal.posix;

import dev.ashlar.client.internal.session.ClientLease;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Failures;
import dev.ashlar.client.internal.session.Waits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixCommand.Hold;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.PosixRequest;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks this client's holds on open files and delegations. It passes the masters' recalls to their
 * handlers, and releases holds in batches. Thread-safe.
 */
public final class HoldRegistry {
  private static final Logger LOG = LoggerFactory.getLogger(HoldRegistry.class);

  /** How long a dropped hold waits for another command to carry it. */
  private static final long DROP_DELAY_MS = 50;

  private static final long RETRY_MS = 200;
  private static final int MAX_DROPS_PER_COMMAND = 1_024;

  /** Publishes the changes made under a write lease or a delegation, and returns it. */
  @FunctionalInterface
  public interface RecallHandler {
    void recall(PosixReply.Recall recall) throws AshlarException;
  }

  private final ClientServices services;
  private final ClientLease lease;
  private final Map<Hold, RecallHandler> handlers = new HashMap<>();
  private final Set<Hold> dropped = new LinkedHashSet<>();
  private final Set<Long> recalling = new LinkedHashSet<>();
  private long lastId;
  private boolean listening;
  private boolean dropping;

  public HoldRegistry(ClientServices services, ClientLease lease) {
    this.services = services;
    this.lease = lease;
  }

  /** A new hold, which the caller must {@link #drop} even if its command fails. */
  public synchronized Hold create(long clientLease) {
    if (!listening) {
      services.world().startLight("ashlar-client-recalls", this::listen);
      listening = true;
    }
    Hold hold = new Hold(clientLease, ++lastId);
    handlers.put(hold, _ -> Waits.sleep(services.world(), RETRY_MS)); // the recall will be repeated
    return hold;
  }

  public synchronized void onRecall(Hold hold, RecallHandler handler) {
    handlers.put(hold, handler);
  }

  /** Has the masters end a hold and its write lease soon. */
  public synchronized void drop(Hold hold) {
    handlers.remove(hold);
    dropped.add(hold);
    if (!dropping) {
      services.world().startLight("ashlar-client-drop-holds", this::sendDrops);
      dropping = true;
    }
  }

  /** Submits a command that also carries the ids of dropped holds. */
  <T extends MasterReply> T submit(
      long clientLease, Function<long[], Command> command, Class<T> reply) throws AshlarException {
    List<Hold> carried;
    synchronized (this) {
      carried =
          dropped.stream()
              .filter(hold -> hold.clientLease() == clientLease)
              .limit(MAX_DROPS_PER_COMMAND)
              .toList();
    }
    T result =
        services
            .masters()
            .submit(command.apply(carried.stream().mapToLong(Hold::id).toArray()), reply);
    synchronized (this) {
      carried.forEach(dropped::remove);
    }
    return result;
  }

  private void sendDrops() {
    for (Hold oldest = oldestDropped(); oldest != null; oldest = oldestDropped()) {
      long clientLease = oldest.clientLease();
      try {
        Waits.sleep(services.world(), DROP_DELAY_MS);
        if (isDropped(oldest)) {
          var _ =
              submit(
                  clientLease,
                  ids -> new PosixCommand.DropHolds(clientLease, ids),
                  MasterReply.Done.class);
        }
      } catch (AshlarException e) {
        failed(clientLease, e);
      }
    }
  }

  private synchronized boolean isDropped(Hold hold) {
    return dropped.contains(hold);
  }

  /** Returns null if no drop is pending, which ends the sending thread. */
  private @Nullable Hold oldestDropped() {
    synchronized (lease) { // so that no newer lease appears meanwhile
      long current = lease.current();
      synchronized (this) {
        dropped.removeIf(hold -> hold.clientLease() != current);
        dropping = !dropped.isEmpty() && !lease.isClosed();
        return dropping ? dropped.iterator().next() : null;
      }
    }
  }

  private void listen() {
    while (keepListening()) {
      long clientLease = lease.current();
      try {
        if (clientLease == 0) {
          Waits.sleep(services.world(), RETRY_MS);
        } else {
          lease
              .poll(
                  Long.MAX_VALUE,
                  waitMs -> new PosixRequest.AwaitRecalls(clientLease, recalling(), waitMs),
                  PosixReply.Recalls.class)
              .recalls()
              .forEach(recall -> dispatch(new Hold(clientLease, recall.hold()), recall));
        }
      } catch (AshlarException e) {
        failed(clientLease, e);
      }
    }
  }

  private synchronized boolean keepListening() {
    listening = !handlers.isEmpty() && !lease.isClosed();
    return listening;
  }

  private synchronized long[] recalling() {
    return recalling.stream().mapToLong(Long::longValue).toArray();
  }

  private synchronized void dispatch(Hold hold, PosixReply.Recall recall) {
    long epoch = recall.epoch();
    RecallHandler handler =
        handlers.getOrDefault(
            hold,
            _ -> {
              drop(hold);
              Waits.sleep(services.world(), RETRY_MS);
            });
    services
        .world()
        .startLight(
            "ashlar-client-recall",
            () -> {
              try {
                handler.recall(recall);
              } catch (AshlarException e) {
                backOff(e);
              } finally {
                synchronized (this) {
                  recalling.remove(epoch);
                }
              }
            });
    recalling.add(epoch);
  }

  private void failed(long clientLease, AshlarException e) {
    if (e.code() == ErrorCode.LEASE_LOST) {
      lease.lost(clientLease);
    } else {
      backOff(e);
    }
  }

  private void backOff(AshlarException e) {
    LOG.debug("A background request for open files failed, will retry: {}", e.getMessage());
    Failures.tolerate(
        () -> Waits.sleep(services.world(), RETRY_MS),
        "The pause before the retry was interrupted");
  }
}
