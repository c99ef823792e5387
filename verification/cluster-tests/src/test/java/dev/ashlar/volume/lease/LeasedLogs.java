package dev.ashlar.volume.lease;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.volume.attachment.Leases;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.log.PipelinedLogFile;
import org.jspecify.annotations.NullMarked;

/** Gives the tests of whole clusters access to a {@link LeasedLog}. */
@NullMarked
public final class LeasedLogs {
  private LeasedLogs() {}

  public static PipelinedLogFile lease(AshlarFileSystem fs, VolumeRef name) throws AshlarException {
    LeasedLog log =
        new Leases(new Holder(new Catalog(fs, RealWorld.INSTANCE), "test"))
            .acquireAfterWriter(name);
    log.formatIfEmpty();
    return log;
  }

  /**
   * Ends the lease without its handle's knowledge, as an expiry does.
   *
   * @param holder the client that has the lease
   */
  public static void expire(AshlarFileSystem holder, PipelinedLogFile log) throws AshlarException {
    long inode = ((LeasedLog) log).inode();
    Catalog catalog = new Catalog(holder, RealWorld.INSTANCE);
    catalog.run(
        new Command.ReleaseLease(inode, catalog.row(inode).orElseThrow().use().lease().epoch()));
  }

  /** Drops all uncommitted bytes, as a crash does. */
  public static void abort(PipelinedLogFile log) {
    ((LeasedLog) log).close();
  }
}
