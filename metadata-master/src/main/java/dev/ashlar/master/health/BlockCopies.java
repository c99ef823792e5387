package dev.ashlar.master.health;

import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupCounts;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Policy;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongPredicate;

/**
 * The locations of a chunk's blocks within its placement group, one bit per block index. Many
 * chunks share one value, and thus survive the same losses.
 *
 * @param stored blocks that hold bytes; the others are known to be empty and cannot be lost
 * @param onMember blocks on the group's member disk
 * @param onReplacement blocks on that member's replacement
 */
record BlockCopies(Policy policy, long stored, long onMember, long onReplacement) {
  /** Returns the copies that are intact. */
  static BlockCopies intact(Tables t, ChunkRow chunk, GroupRow group, Policy policy) {
    return of(LossRow.of(t, chunk).intact(chunk, group), policy);
  }

  /** Incomplete blocks count too. */
  static BlockCopies of(ChunkRow chunk, Policy policy) {
    long stored = BlockLayout.storedMask(policy, chunk.storedLength());
    return new BlockCopies(
        policy, stored, stored & ~chunk.missing(), stored & chunk.onReplacement());
  }

  /**
   * Returns the copies that all chunks of a group have, from its counters alone. Every chunk
   * survives a loss that this value survives.
   */
  static BlockCopies worstCase(GroupCounts counts, Policy policy) {
    long stored = 0;
    long onMember = 0;
    long onReplacement = 0;
    for (int i = 0; i < policy.width(); i++) {
      long bit = counts.stored()[i] > 0 ? 1L << i : 0;
      stored |= bit;
      onMember |= counts.missing()[i] == 0 ? bit : 0;
      onReplacement |= counts.replaced()[i] == counts.stored()[i] ? bit : 0;
    }
    return new BlockCopies(policy, stored, onMember, onReplacement);
  }

  /** Returns the copies of a full-width chunk that has every block on its member. */
  static BlockCopies complete(Policy policy) {
    long all = BlockLayout.storedMask(policy, policy.stripeBytes());
    return new BlockCopies(policy, all, all, 0);
  }

  /** Returns how many of the stored blocks a reader needs. */
  int required() {
    return Long.bitCount(stored) - policy.m();
  }

  /** Returns one usable disk for each block that has one. */
  List<Long> sources(GroupRow group, LongPredicate usable) {
    List<Long> disks = new ArrayList<>();
    for (int i = 0; i < policy.width(); i++) {
      if ((onMember & 1L << i) != 0 && usable.test(group.members()[i])) {
        disks.add(group.members()[i]);
      } else if ((onReplacement & 1L << i) != 0 && usable.test(group.replacements()[i])) {
        disks.add(group.replacements()[i]);
      }
    }
    return disks;
  }

  boolean decodable(GroupRow group, LongPredicate usable) {
    return sources(group, usable).size() >= required();
  }
}
