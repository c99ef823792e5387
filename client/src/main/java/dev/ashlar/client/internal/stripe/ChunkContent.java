package dev.ashlar.client.internal.stripe;

import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.ChunkPlace;
import java.util.ArrayList;
import java.util.List;

/** The place of a chunk that is being written, and its encoded stripes so far. */
final class ChunkContent {
  private final Policy policy;
  private final List<StripeBatch> batches = new ArrayList<>();
  private ChunkPlace place;
  private long length;
  private boolean complete;

  ChunkContent(Policy policy, ChunkPlace place) {
    this.policy = policy;
    this.place = place;
  }

  /** Starts over, empty, at another place. */
  void restart(ChunkPlace elsewhere) {
    place = elsewhere;
    length = 0;
    complete = false;
    batches.clear();
  }

  void add(StripeBatch batch, boolean last) {
    batches.add(batch);
    length += batch.bytes();
    complete = last;
  }

  void finish() {
    complete = true;
  }

  ChunkPlace place() {
    return place;
  }

  List<StripeBatch> batches() {
    return batches;
  }

  /** The data bytes so far. */
  long length() {
    return length;
  }

  /** Whether no more batches follow. */
  boolean complete() {
    return complete;
  }

  long blockLength(int index) {
    return BlockLayout.blockLength(policy, length, index);
  }
}
