package dev.ashlar.erasure;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Set;

/** Expresses an XOR of source shards with few XORs of sums that {@link RowProgram} already has. */
final class SourceSums {
  private SourceSums() {}

  static BitSet single(int source) {
    BitSet set = new BitSet();
    set.set(source);
    return set;
  }

  /**
   * Known sums that add up to {@code wanted}, chosen greedily.
   *
   * @param known includes every single source
   */
  static List<BitSet> terms(BitSet wanted, Set<BitSet> known) {
    List<BitSet> terms = new ArrayList<>();
    BitSet rest = wanted;
    while (!known.contains(rest)) {
      terms.add(bestTerm(rest, known));
      rest = xor(rest, terms.getLast());
    }
    terms.add(rest);
    return terms;
  }

  private static BitSet bestTerm(BitSet wanted, Set<BitSet> known) {
    BitSet best = wanted;
    int fewest = Integer.MAX_VALUE;
    for (BitSet candidate : known) {
      BitSet rest = xor(wanted, candidate);
      int terms = known.contains(rest) ? 1 : rest.cardinality();
      if (terms < fewest) {
        fewest = terms;
        best = candidate;
      }
    }
    return best;
  }

  static BitSet xor(BitSet a, BitSet b) {
    BitSet result = (BitSet) a.clone();
    result.xor(b);
    return result;
  }
}
