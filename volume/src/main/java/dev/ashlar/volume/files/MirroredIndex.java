package dev.ashlar.volume.files;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.log.LogSource;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.stream.Stream;

/**
 * Reads the index of a store from the first of its copies that still has the bytes. A later copy is
 * written first, so it is never behind.
 */
record MirroredIndex(List<? extends LogSource> copies) implements LogSource {
  @Override
  public long size() {
    return copies.getFirst().size();
  }

  @Override
  public void read(long offset, ByteBuffer target) throws AshlarException {
    read(new long[] {offset}, new ByteBuffer[] {target});
  }

  @Override
  public void read(long[] offsets, ByteBuffer[] targets) throws AshlarException {
    ByteBuffer[] views = Stream.of(targets).map(ByteBuffer::slice).toArray(ByteBuffer[]::new);
    if (!Calls.attempt(
        () -> copies.getFirst().read(offsets, views), ErrorCode.DATA_LOST, ErrorCode.DATA_AWAY)) {
      for (int i = 0; i < offsets.length; i++) {
        long offset = offsets[i];
        ByteBuffer target = targets[i];
        var _ =
            Calls.recover(
                Calls.asCall(() -> copies.getLast().read(offset, target.slice())),
                Calls.asCall(() -> copies.getFirst().read(offset, target.slice())),
                ErrorCode.DATA_LOST,
                ErrorCode.DATA_AWAY);
      }
    }
    Stream.of(targets).forEach(target -> target.position(target.limit()));
  }
}
