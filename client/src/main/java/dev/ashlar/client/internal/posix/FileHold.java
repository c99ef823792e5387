package dev.ashlar.client.internal.posix;

import dev.ashlar.client.internal.session.ClientLease;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply.Opened;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixCommand.Hold;
import dev.ashlar.protocol.message.PosixCommand.LeaseWish;
import dev.ashlar.protocol.message.PosixRequest;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * This client's hold on one open file, which keeps the file alive after an unlink and is needed to
 * request its write lease. The caller serializes all calls but {@link #isHeld}.
 */
final class FileHold {
  private final ClientServices services;
  private final ClientLease lease;
  private final HoldRegistry registry;
  private final long inode;
  private final HoldRegistry.RecallHandler handler;
  private @Nullable Hold hold;

  /** The client lease under which the masters confirmed the hold, or 0. */
  private volatile long confirmedUnder;

  /**
   * The newest write lease that was handed to the caller or recalled. It is never handed out again.
   */
  private long usedEpoch;

  FileHold(
      ClientServices services,
      ClientLease lease,
      HoldRegistry registry,
      long inode,
      HoldRegistry.RecallHandler handler) {
    this.services = services;
    this.lease = lease;
    this.registry = registry;
    this.inode = inode;
    this.handler = handler;
  }

  boolean isHeld() {
    return confirmedUnder != 0 && confirmedUnder == lease.current();
  }

  /** Takes over the hold that created the file. */
  void adopt(Hold created, long epoch) {
    use(created);
    confirmedUnder = created.clientLease();
    usedEpoch = epoch;
  }

  private Hold use(Hold next) {
    drop();
    hold = next;
    registry.onRecall(next, handler);
    return next;
  }

  /**
   * Holds the file, and gives up any earlier write lease. With RECALL, waits until the reply has a
   * lease. The holder may have much to publish first, and other clients may be next. So each change
   * of the file renews the time limit; see {@link RecallProgress}.
   *
   * @param freeing whether the caller will free space; see {@link PosixCommand.UrgeRecall}
   */
  Opened request(LeaseWish wish, boolean freeing) throws AshlarException {
    Duration limit = services.config().masterDeadline();
    long deadlineNs = services.world().nanoTime() + limit.toNanos();
    Attr seen = null;
    while (true) {
      long endNs = deadlineNs;
      Opened opened = lease.call(clientLease -> attempt(clientLease, wish, endNs));
      usedEpoch = Math.max(usedEpoch, opened.epoch());
      if (opened.epoch() != 0 || wish != LeaseWish.RECALL) {
        return opened;
      }
      if (freeing && hold != null) {
        PosixCommand urge = new PosixCommand.UrgeRecall(hold, inode);
        services.masters().run(urge);
      }
      boolean changed = seen != null && seen.changedNs() != opened.attr().changedNs();
      seen = opened.attr();
      if (changed) {
        deadlineNs = services.world().nanoTime() + limit.toNanos();
      } else if (services.world().nanoTime() - deadlineNs >= 0) {
        throw new AshlarException(
            ErrorCode.TIMEOUT,
            "Another client is writing file "
                + inode
                + " and did not hand it over within "
                + limit.toSeconds()
                + " s: check that client, then retry");
      }
    }
  }

  private Opened attempt(long clientLease, LeaseWish wish, long deadlineNs) throws AshlarException {
    Hold own =
        hold != null && hold.clientLease() == clientLease
            ? hold
            : use(registry.create(clientLease));
    Opened opened =
        registry.submit(
            clientLease,
            dropped -> new PosixCommand.HoldFile(own, inode, wish, usedEpoch, dropped),
            Opened.class);
    confirmedUnder = clientLease;
    return opened.epoch() != 0 || wish != LeaseWish.RECALL
        ? opened
        : lease.poll(
            deadlineNs - services.world().nanoTime(),
            waitMs -> new PosixRequest.AwaitLease(own, inode, waitMs),
            Opened.class);
  }

  /**
   * Returns a write lease that is not in use, for example one that was granted after its request
   * was interrupted.
   */
  void release(long epoch) throws AshlarException {
    usedEpoch = Math.max(usedEpoch, epoch);
    Command release = new Command.ReleaseLease(inode, epoch);
    Calls.attempt(() -> services.masters().run(release), ErrorCode.LEASE_LOST);
  }

  /** Ends the hold and its write lease soon, without waiting. */
  void drop() {
    if (hold != null) {
      registry.drop(hold);
    }
    hold = null;
    confirmedUnder = 0;
  }
}
