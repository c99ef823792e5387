package dev.ashlar.client.internal.damage;

import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.ExtentReply.Range;
import java.util.ArrayList;
import java.util.List;

/** The state of a slice of a block, or of the bytes of a chunk that such a slice holds. */
public enum SliceState {
  INTACT,
  /** It cannot be read now, but may be intact on a server that does not answer. */
  AWAY,
  /** It is damaged, or on no disk. */
  LOST;

  private static final int SLICE = BlockLayout.SLICE_BYTES;

  /** The states of the stored slices of a chunk's blocks. */
  @FunctionalInterface
  public interface Blocks {
    SliceState state(int block, int slice);
  }

  /**
   * The bytes of a chunk that have this state, in order. Bytes are intact if their own slice is, or
   * if it can be decoded from the slices with the same number in k other blocks.
   */
  public List<Range> rangesIn(Policy policy, long storedLength, Blocks blocks) {
    List<Range> ranges = new ArrayList<>();
    for (long at = 0; at < storedLength; at += SLICE) {
      long cell = at / policy.cellBytes();
      int slice =
          (int) ((cell / policy.k() * policy.cellBytes() + at % policy.cellBytes()) / SLICE);
      SliceState own = blocks.state((int) (cell % policy.k()), slice);
      SliceState decoded = own == INTACT ? INTACT : ofRow(policy, storedLength, blocks, slice);
      if ((own.compareTo(decoded) < 0 ? own : decoded) == this) {
        boolean continues =
            !ranges.isEmpty() && ranges.getLast().offset() + ranges.getLast().length() == at;
        long start = continues ? ranges.removeLast().offset() : at;
        ranges.add(new Range(start, Math.min(storedLength, at + SLICE) - start));
      }
    }
    return ranges;
  }

  /** Whether the slices with one number can be decoded. Past its end, a block counts as zeros. */
  private static SliceState ofRow(Policy policy, long storedLength, Blocks blocks, int slice) {
    int lost = 0;
    int away = 0;
    for (int block = 0; block < policy.width(); block++) {
      if ((long) slice * SLICE < BlockLayout.blockLength(policy, storedLength, block)) {
        SliceState state = blocks.state(block, slice);
        lost += state == LOST ? 1 : 0;
        away += state == AWAY ? 1 : 0;
      }
    }
    return lost > policy.m() ? LOST : lost + away > policy.m() ? AWAY : INTACT;
  }
}
