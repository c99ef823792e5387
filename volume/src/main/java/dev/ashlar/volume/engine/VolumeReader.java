package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.log.BaseImage;
import dev.ashlar.volume.log.Blocks;
import dev.ashlar.volume.map.Extent;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/** Reads byte ranges of a volume, fetching the extents of a fragmented range together. */
record VolumeReader(VolumeState state) {

  record Fragment(long volumeOffset, long logOffset, ByteBuffer target) {}

  /** Fills {@code target} without moving its position. */
  void read(long offset, ByteBuffer target) throws AshlarException {
    List<Fragment> fragments = new ArrayList<>();
    List<BaseImage.Target> inBase = new ArrayList<>();
    for (int done = 0; done < target.remaining(); ) {
      long at = offset + done;
      int skipped = (int) (at % BLOCK_BYTES);
      int remaining = target.remaining() - done;
      Extent extent;
      try {
        extent = state.lookup(at / BLOCK_BYTES, Blocks.covering(skipped + remaining));
      } catch (AshlarException e) {
        throw inVolumeTerms(e, at, remaining);
      }
      int length = Math.min(remaining, extent.count() * BLOCK_BYTES - skipped);
      ByteBuffer part = target.slice(target.position() + done, length);
      if (extent.isMapped()) {
        fragments.add(new Fragment(at, extent.position() * BLOCK_BYTES + skipped, part));
      } else if (extent.isZeroed()) {
        BaseImage.EMPTY.read(List.of(new BaseImage.Target(at, part)));
      } else {
        inBase.add(new BaseImage.Target(at, part));
      }
      done += length;
    }
    fetchAll(fragments);
    if (!inBase.isEmpty()) {
      try {
        state.image.read(inBase);
      } catch (AshlarException e) {
        throw inVolumeTerms(e, offset, target.remaining());
      }
    }
  }

  BlockDevice.Allocation allocation(long offset, long length) throws AshlarException {
    long block = offset / BLOCK_BYTES;
    long end = Math.ceilDiv(offset + length, BLOCK_BYTES);
    BaseImage.Run run = state.allocation(block, end - block);
    boolean allocated = run.answer();
    while (run.answer() == allocated) {
      block += run.blocks();
      if (block == end) {
        break;
      }
      run = state.allocation(block, end - block);
    }
    return new BlockDevice.Allocation(Math.min(length, block * BLOCK_BYTES - offset), allocated);
  }

  void fetchAll(List<Fragment> fragments) throws AshlarException {
    List<Fragment> stored =
        state.locked(() ->
            fragments.stream()
                .filter(part -> !state.tail.read(part.logOffset, part.target))
                .toList());
    List<Fragment> missing = new ArrayList<>();
    for (Fragment part : stored) {
      long next = state.prefetcher.read(part.logOffset, part.target);
      if (part.target.hasRemaining()) {
        missing.add(
            new Fragment(part.volumeOffset + next - part.logOffset, next, part.target.slice()));
      }
    }
    if (!missing.isEmpty()) {
      fetch(missing);
    }
    for (Fragment reclaimed :
        state.locked(() ->
            stored.stream()
                .filter(part -> !state.segments.contains(part.logOffset / BLOCK_BYTES))
                .toList())) {
      read(reclaimed.volumeOffset, reclaimed.target.rewind());
    }
  }

  private void fetch(List<Fragment> fragments) throws AshlarException {
    long offset = fragments.stream().mapToLong(Fragment::volumeOffset).min().orElseThrow();
    long end =
        fragments.stream()
            .mapToLong(part -> part.volumeOffset + part.target.remaining())
            .max()
            .orElseThrow();
    // This is also their order on the disks.
    fragments.sort(Comparator.comparingLong(Fragment::logOffset));
    try {
      state.source.read(
          fragments.stream().mapToLong(Fragment::logOffset).toArray(),
          fragments.stream().map(Fragment::target).toArray(ByteBuffer[]::new));
    } catch (AshlarException e) {
      throw inVolumeTerms(e, offset, end - offset);
    }
  }

  /** Restates an error about unreadable bytes of the log for the range of the volume. */
  static AshlarException inVolumeTerms(AshlarException e, long offset, long length) {
    String reason =
        switch (e.code()) {
          case DATA_LOST ->
              "data in this range is lost. Bring back the failed disks or run 'ashlar repair'; otherwise use"
                  + " 'ashlar volume export --skip-errors' or 'ashlar volume salvage'";
          case DATA_AWAY ->
              "too many servers do not answer. Nothing is lost: bring them back ('ashlar status')";
          default -> "";
        };
    return reason.isEmpty()
        ? e
        : new AshlarException(
            e.code(),
            "Volume bytes " + offset + " to " + (offset + length) + " are unreadable: " + reason,
            e);
  }
}
