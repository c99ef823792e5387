package dev.ashlar.cli.internal.repair;

import dev.ashlar.protocol.Checksums;
import java.nio.ByteBuffer;
import java.util.ArrayList;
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

  private record Part(int offset, byte[] bytes) {}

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
  void add(int offset, byte[] bytes) {
    parts.add(new Part(offset, bytes));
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
