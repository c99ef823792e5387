package dev.ashlar.client.internal.level1;

import dev.ashlar.client.internal.batch.PackWriter;
import dev.ashlar.client.internal.compact.Compaction;
import dev.ashlar.client.internal.compact.WriterThrottle;
import dev.ashlar.client.internal.file.MutableFile;
import dev.ashlar.client.internal.file.PutOptions;
import dev.ashlar.client.internal.file.StreamingWriter;
import dev.ashlar.client.internal.file.WritableFile;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.ClusterLevel;
import dev.ashlar.client.internal.session.CommitSender;
import dev.ashlar.client.internal.session.Lease;
import dev.ashlar.client.internal.session.MasterClient;
import dev.ashlar.client.internal.stripe.ChunkAllocator;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import java.time.Duration;
import java.util.function.BooleanSupplier;

/**
 * The one place that chooses between the current code and the code for older clusters. It chooses
 * for each operation, because a cluster can be upgraded while a client runs.
 */
public record Compatibility(ClientServices services, WriterThrottle throttle) {
  /** Answers the queries that masters without extents do not know. */
  public static MasterClient.Fallback queries() {
    return new FixedChunkReads();
  }

  /** Sends commits in the form that the cluster understands. */
  public static CommitSender commits(MasterClient masters, ClusterLevel level) {
    return new OldCommits(masters, level);
  }

  /** Opens a file for writing, with a command that takes its lease. */
  public WritableFile open(Command command) throws AshlarException {
    boolean extents = services.level().hasExtents();
    MasterReply.Opened opened = services.masters().submit(command, MasterReply.Opened.class);
    String name = "file " + opened.attr().inode();
    Lease lease = new Lease(services, opened);
    try {
      return extents
          ? new MutableFile(
              services,
              name,
              lease,
              opened.attr(),
              throttle,
              services.world()::wallNs,
              null,
              new ChunkAllocator(services, lease))
          : new AppendOnlyFile(services, name, lease, opened.attr());
    } catch (Throwable e) { // even for OutOfMemoryError, or the lease would be renewed forever
      lease.closeInBackground();
      throw e;
    }
  }

  /** Starts to put a file without buffering it. */
  public StreamingWriter stream(PutOptions options) throws AshlarException {
    OldCommits.requireSupported(services.level(), options.name()); // before any data is sent
    return new StreamingWriter(
        services, options, services.level().hasExtents() ? null : new FixedChunkWrites(services));
  }

  public PackWriter packWriter() {
    return new PackWriter(services, new FixedChunkWrites(services));
  }

  /**
   * Runs a round of compaction.
   *
   * @param minPackAge at level 1, small packs are left alone until they are this old
   */
  public int compact(
      Compaction compaction, BooleanSupplier proceed, boolean narrowOnly, Duration minPackAge)
      throws AshlarException {
    if (services.level().hasExtents()) {
      return compaction.round(proceed, narrowOnly);
    }
    return narrowOnly ? 0 : compaction.round(proceed, new PackCompaction(services, minPackAge));
  }
}
