package dev.ashlar.volume.store;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.log.LogFile;
import dev.ashlar.volume.log.LogSource;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.Map;
import java.util.Set;

/**
 * The files of a volume's store, open for writing: the index, and the data files, which are called
 * lanes. A crash keeps all or none of the changes to a file since its last sync. After a failure,
 * the files must be opened again. For one thread.
 */
public interface StoreFiles {
  /** Reads the index, including what has not been synced. Its size is that of the last sync. */
  LogSource index();

  /** An offset beyond everything that was ever written to the index. */
  long nextIndexOffset();

  void writeIndex(long offset, ByteBuffer bytes) throws AshlarException;

  /** Frees the beginning of the index. */
  void punchIndex(long endOffset) throws AshlarException;

  void syncIndex() throws AshlarException;

  /** The lanes that exist. A lane disappears once it has no live blocks. */
  Set<Integer> lanes();

  /**
   * Replaces what a volume may read in some segments, durably.
   *
   * @param segments the blocks by the start of their segment
   */
  void putGrants(long volume, Map<LanePosition, BitSet> segments) throws AshlarException;

  /** The length of a lane at its last sync. */
  long laneBytes(int lane) throws AshlarException;

  LogFile lane(int lane) throws AshlarException;

  void syncLanes() throws AshlarException;

  /** Whether a file outside the store keeps most of a range, so that a copy would free nothing. */
  boolean isShared(int lane, long offset, long length) throws AshlarException;

  /** The length of a lane in the newest snapshot of a directory above it, or 0. */
  long newestFrozenBytes(int lane) throws AshlarException;

  /** The same for the oldest such snapshot that has the lane. */
  long oldestFrozenBytes(int lane) throws AshlarException;
}
