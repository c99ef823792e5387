package dev.ashlar.volume.lease;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.log.PipelinedLogFile;
import org.jspecify.annotations.NullMarked;

/** Gives the tests of whole clusters access to a {@link LeasedLog}. */
@NullMarked
public final class LeasedLogs {
  private LeasedLogs() {}

  public static PipelinedLogFile lease(AshlarFileSystem fs, VolumeRef name) throws AshlarException {
    return new LeaseAcquirer(new Catalog(fs, RealWorld.INSTANCE), WriterRole.of("test"))
        .acquireAfterWriter(name);
  }

  /** Ends the lease but leaves the writer's token, as an expiry does. */
  public static void expire(AshlarFileSystem admin, PipelinedLogFile log) throws AshlarException {
    long inode = ((LeasedLog) log).inode();
    admin.internal().breakLease(inode, Catalog.WRITER, admin.getxattr(inode, Catalog.WRITER));
  }

  /** Drops all uncommitted bytes, as a crash does. */
  public static void abort(PipelinedLogFile log) {
    ((LeasedLog) log).close();
  }
}
