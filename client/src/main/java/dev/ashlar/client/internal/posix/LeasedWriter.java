package dev.ashlar.client.internal.posix;

import dev.ashlar.client.internal.batch.SmallFileCommitter;
import dev.ashlar.client.internal.compact.WriterThrottle;
import dev.ashlar.client.internal.file.MutableFile;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Lease;
import dev.ashlar.client.internal.stripe.ChunkAllocator;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.MasterReply.Opened;
import java.util.function.LongSupplier;

/**
 * The write state of a {@link SharedFile} while this client has its write lease.
 *
 * @param trustedUntilNs until then, the lease needs no confirmation
 */
record LeasedWriter(MutableFile file, Lease lease, long trustedUntilNs) {
  static LeasedWriter open(
      ClientServices services,
      Opened opened,
      LongSupplier modifiedClock,
      SmallFileCommitter smallFiles,
      WriterThrottle throttle,
      long trustedNs) {
    Lease lease = new Lease(services, opened);
    MutableFile file =
        new MutableFile(
            services,
            "file " + opened.attr().inode(),
            lease,
            opened.attr(),
            throttle,
            modifiedClock,
            smallFiles,
            new ChunkAllocator(services, lease));
    return new LeasedWriter(file, lease, services.world().nanoTime() + trustedNs);
  }

  /** Fails with LEASE_LOST if the lease has ended. */
  void confirm(FileHold hold, World world) throws AshlarException {
    if (!hold.isHeld()) {
      throw new AshlarException(ErrorCode.LEASE_LOST, "The client's lease has expired");
    }
    if (world.nanoTime() - trustedUntilNs >= 0) {
      file.checkLease();
    }
  }

  boolean isUnusableAfter(AshlarException e) {
    return e.code() == ErrorCode.LEASE_LOST || file.isBroken();
  }

  /** Adds the unpublished changes, the last of which was made at {@code modifiedNs}. */
  Attr withChanges(Attr published, long modifiedNs) {
    // The masters give journaled writes the same ctime.
    long changedNs =
        modifiedNs == published.modifiedNs()
            ? published.changedNs()
            : Math.max(published.changedNs() + 1, modifiedNs);
    return Attrs.content(published, file.size(), published.version(), modifiedNs, changedNs);
  }
}
