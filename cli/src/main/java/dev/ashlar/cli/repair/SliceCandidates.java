package dev.ashlar.cli.repair;

import dev.ashlar.protocol.Checksums;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The possible contents of one lost slice. Several files may share it, each may have a good copy,
 * and the damaged bytes may be right for the rest. Not thread-safe.
 */
final class SliceCandidates {
  /** Each try lets wrong bytes pass with a chance of one in four billion. */
  private static final int MAX_TRIES = 64;

  /** Fewer than the checksum and one byte of data, in which two versions of a record differ. */
  private static final int SLIGHT_BYTES = 4;

  /** Differences that are this far apart may have different causes. */
  private static final int GAP_BYTES = 8;

  /** What is known about the copy that a part is from. The answers may take long. */
  interface Source {
    boolean isRefuted();

    boolean isSameVersion();
  }

  private record Part(int offset, byte[] bytes, Source source) {}

  /** The distinct contents of a range that no part begins or ends in. */
  private record Segment(int offset, List<ByteBuffer> contents) {}

  private final byte[] damaged;
  private final List<Part> parts = new ArrayList<>();

  /**
   * @param damaged the stored bytes, or zeros if there are none
   */
  SliceCandidates(byte[] damaged) {
    this.damaged = damaged;
  }

  int length() {
    return damaged.length;
  }

  /** Where parts overlap, the earlier one is preferred. */
  void add(int offset, byte[] bytes, Source source) {
    parts.add(new Part(offset, bytes, source));
  }

  /**
   * Whether content with the right checksum is also the original. A record that ends in its own
   * CRC32C, such as the superblock of ext4, has the same CRC32C in all its versions. So the content
   * must differ only slightly from the damaged bytes, or come from the same version.
   */
  boolean isOriginal(byte[] content) {
    BitSet changed = new BitSet();
    for (int i = 0; i < content.length; i++) {
      changed.set(i, content[i] != damaged[i]);
    }
    boolean blank = Arrays.equals(damaged, new byte[damaged.length]);
    if (!blank && hasNeutralChange(content, changed)) {
      return false;
    }
    boolean slight = !blank && changed.cardinality() <= SLIGHT_BYTES;
    for (Part part : parts) {
      int end = part.offset + part.bytes.length;
      if (!changed.get(part.offset, end).isEmpty()
          && Arrays.equals(part.bytes, 0, part.bytes.length, content, part.offset, end)
          && !part.source.isRefuted()
          && (slight || part.source.isSameVersion())) {
        changed.clear(part.offset, end);
      }
    }
    return changed.isEmpty();
  }

  /** Whether some of the changes together leave the checksum as it is. Damage does not do that. */
  private boolean hasNeutralChange(byte[] content, BitSet changed) {
    byte[] mixed = damaged.clone();
    Set<Integer> checksums = new HashSet<>(Set.of(Checksums.crc(ByteBuffer.wrap(mixed))));
    for (int at = changed.nextSetBit(0), next; at >= 0; at = next) {
      mixed[at] = content[at];
      next = changed.nextSetBit(at + 1);
      if ((next < 0 || next - at > GAP_BYTES)
          && !checksums.add(Checksums.crc(ByteBuffer.wrap(mixed)))) {
        return true;
      }
    }
    return false;
  }

  /** The damaged bytes, with the preferred part wherever there is one. */
  byte[] preferred() {
    byte[] slice = damaged.clone();
    parts.reversed().forEach(p -> System.arraycopy(p.bytes, 0, slice, p.offset, p.bytes.length));
    return slice;
  }

  /** Returns the content that has this checksum, or null. */
  byte @Nullable [] withChecksum(int crc) {
    List<Segment> segments = segments();
    byte[] slice = preferred();
    int[] choice = new int[segments.size()];
    for (int tries = 0; tries < MAX_TRIES; tries++) {
      if (Checksums.crc(ByteBuffer.wrap(slice)) == crc) {
        return slice;
      }
      boolean carry = true;
      for (int i = 0; carry && i < choice.length; i++) {
        Segment segment = segments.get(i);
        choice[i] = (choice[i] + 1) % segment.contents.size();
        ByteBuffer content = segment.contents.get(choice[i]);
        content.get(0, slice, segment.offset, content.remaining());
        carry = choice[i] == 0;
      }
      if (carry) {
        break;
      }
    }
    return null;
  }

  private List<Segment> segments() {
    NavigableSet<Integer> borders = new TreeSet<>();
    parts.forEach(p -> borders.addAll(List.of(p.offset, p.offset + p.bytes.length)));
    List<Segment> segments = new ArrayList<>();
    for (int from : borders) {
      Integer to = borders.higher(from);
      if (to == null) {
        break;
      }
      Set<ByteBuffer> contents = new LinkedHashSet<>();
      for (Part part : parts) {
        if (part.offset <= from && to <= part.offset + part.bytes.length) {
          contents.add(ByteBuffer.wrap(part.bytes).slice(from - part.offset, to - from));
        }
      }
      contents.add(ByteBuffer.wrap(damaged).slice(from, to - from));
      segments.add(new Segment(from, List.copyOf(contents)));
    }
    return segments;
  }
}
