package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.MasterReply;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;

/** The right to change one file, renewed until it is closed. Thread-safe. */
public final class Lease implements AutoCloseable {
  private final ClientServices services;
  private final long inode;
  private final long epoch;
  private final AtomicBoolean held = new AtomicBoolean(true);

  /** Takes over a lease that the masters granted. */
  public Lease(ClientServices services, MasterReply.Opened opened) {
    this.services = services;
    this.inode = opened.attr().inode();
    this.epoch = opened.epoch();
    services.keepAlive().holdLease(epoch);
  }

  public long inode() {
    return inode;
  }

  public long epoch() {
    return epoch;
  }

  /** This file as the target of a commit. */
  public CommitFiles.Leased target(long baseVersion, boolean release) {
    return new CommitFiles.Leased(inode, epoch, baseVersion, release);
  }

  /** The commit of this file, with chunks that were staged under this lease. */
  public CommitFiles commit(
      int parts,
      List<CommittedChunk> chunks,
      CommitFiles.File file,
      ExtentCommand.Allocation next) {
    return new CommitFiles(inode, epoch, parts, chunks, List.of(file), next);
  }

  public boolean isLost() {
    return services.keepAlive().isLost(epoch);
  }

  /** Fails if the lease is known to be lost. Sends nothing. */
  public void check() throws AshlarException {
    if (isLost()) {
      throw new AshlarException(
          ErrorCode.LEASE_LOST,
          "The lease on file "
              + inode
              + " was lost, and another client may be writing it: open the file again");
    }
  }

  /** Like {@link #check}, but asks the masters unless the last periodic renewal succeeded. */
  public void confirm() throws AshlarException {
    if (!services.keepAlive().isFresh(epoch)) {
      renew();
    }
    check();
  }

  /** Asks the masters, and fails if the lease is lost. */
  public void renew() throws AshlarException {
    check();
    services.keepAlive().renewLease(epoch);
    check();
  }

  /** Stops renewing, because a commit or another command releases the lease. */
  public void releasedByCommit() {
    held.set(false);
    services.keepAlive().dropLease(epoch);
  }

  /** Returns the lease; the masters drop everything staged under it. */
  public void release() throws AshlarException {
    if (held.getAndSet(false)) {
      services.keepAlive().dropLease(epoch);
      services.masters().run(new Command.ReleaseLease(inode, epoch));
    }
  }

  /** Like {@link #close}, without waiting for the masters. */
  public void closeInBackground() {
    if (held.get()) {
      services.keepAlive().dropLease(epoch);
      services.world().startLight("ashlar-client-abandon", this::close);
    }
  }

  /** Like {@link #release}, but leaves the lease to expire if that fails. */
  @Override
  public void close() {
    Failures.tolerate(this::release, "Could not release the lease on file " + inode);
  }
}
