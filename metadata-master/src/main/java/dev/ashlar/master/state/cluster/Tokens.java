package dev.ashlar.master.state.cluster;

import dev.ashlar.protocol.BlockToken;

/** Issues the signed, expiring tokens that let a client read or write a chunk's blocks. */
@FunctionalInterface
public interface Tokens {
  /**
   * @param rights sum of {@link BlockToken#READ} and {@link BlockToken#WRITE}
   */
  BlockToken issue(long chunk, long version, int rights, long epoch, long group);
}
