package dev.ashlar.master.leader.content;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.ExtentReply.VersionLeased;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;

/**
 * Lets readers use the version of a file without a writer for a moment without asking again. A new
 * writer learns of its write lease only once those readers' leases have ended. Thread-safe.
 */
public final class VersionLeases {
  private static final int MAX_FILES = 4_096;

  /** Longer than the reader's term, because clocks run at slightly different rates. */
  private static final long TERM_NS = ExtentRequest.LeaseVersion.TERM.toNanos() * 11 / 10;

  private static final VersionLeased REFUSED = new VersionLeased(-1);

  private final Metadata metadata;
  private final World world;

  /** The leases of earlier leaders have ended by then. */
  private final long inheritedEndNs;

  /** The end of the lease by inode, earliest first. Guarded by itself. */
  private final SequencedMap<Long, Long> endsNs = new LinkedHashMap<>();

  VersionLeases(Metadata metadata) {
    this.metadata = metadata;
    world = metadata.world();
    inheritedEndNs = world.nanoTime() + TERM_NS;
  }

  /** Call after the read barrier. */
  public VersionLeased grant(long inode) throws AshlarException {
    // The lease is recorded first, so a writer that the read does not see waits for it.
    if (!tryRecord(inode)) {
      return REFUSED;
    }
    return metadata.read(t -> {
      var file = t.inode(inode);
      boolean changing =
          t.lease(inode) != null || Journals.openOf(t, inode) != null || t.isBeingEdited(inode);
      return file == null || changing ? REFUSED : new VersionLeased(file.attr().version());
    });
  }

  private boolean tryRecord(long inode) {
    synchronized (endsNs) {
      long nowNs = world.nanoTime();
      while (!endsNs.isEmpty() && endsNs.firstEntry().getValue() - nowNs <= 0) {
        endsNs.pollFirstEntry();
      }
      if (endsNs.size() >= MAX_FILES) {
        return false;
      }
      endsNs.putLast(inode, nowNs + TERM_NS);
      return true;
    }
  }

  /** Delays the reply to a command if it grants a write lease on a leased version. */
  public CompletableFuture<Message> after(Message reply) {
    long waitNs = reply instanceof MasterReply.Opened m ? remainingNs(m.attr().inode()) : 0;
    if (waitNs <= 0) {
      return CompletableFuture.completedFuture(reply);
    }
    CompletableFuture<Message> later = new CompletableFuture<>();
    world.startLight(
        "master-version-lease",
        () -> {
          try {
            world.sleep(waitNs);
            later.complete(reply);
          } catch (InterruptedException e) {
            later.completeExceptionally(new AshlarException(ErrorCode.RETRY, "Interrupted", e));
          }
        });
    return later;
  }

  private long remainingNs(long inode) {
    synchronized (endsNs) {
      return endsNs.getOrDefault(inode, inheritedEndNs) - world.nanoTime();
    }
  }
}
