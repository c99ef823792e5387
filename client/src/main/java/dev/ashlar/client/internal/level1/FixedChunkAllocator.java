package dev.ashlar.client.internal.level1;

import dev.ashlar.client.internal.read.StripedReader;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Lease;
import dev.ashlar.client.internal.stripe.ChunkPlaces;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import java.nio.ByteBuffer;

/** Allocates the chunks of a leased file at their positions in the file. */
record FixedChunkAllocator(ClientServices services, Lease lease) implements ChunkPlaces {
  /** Returns a new chunk, or a new version of the one that the file has at this index. */
  @Override
  public ChunkPlace take(int index) throws AshlarException {
    return allocate(index, false, new long[0]);
  }

  @Override
  public ChunkPlace reallocate(int index, long[] avoidGroups) throws AshlarException {
    return allocate(index, true, avoidGroups);
  }

  private ChunkPlace allocate(int index, boolean fresh, long[] avoidGroups) throws AshlarException {
    Command allocate =
        new Command.Allocate(
            lease.inode(), lease.epoch(), index, 1, fresh, avoidGroups, new long[0]);
    return services.masters().submit(allocate, MasterReply.Allocated.class).chunks().getFirst();
  }

  /** Bytes past the committed end of the file are zeros. */
  @Override
  public void readCommitted(long offset, ByteBuffer target) throws AshlarException {
    try (StripedReader committed = StripedReader.open(services, lease.inode())) {
      var _ = committed.read(offset, target);
      target.put(new byte[target.remaining()]);
    }
  }
}
