package dev.ashlar.bench;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.Policy;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.NullMarked;

/**
 * Overwrites a volume at random under rotating snapshots, with a clone that is written too. It
 * measures the space, and compares a sequential read with that of a volume without snapshots.
 */
@NullMarked
final class VolumeAging {
  static final VolumeRef VOLUME = new VolumeRef("aged", "");

  private static final VolumeRef CLONE = new VolumeRef("aged-clone", "");
  private static final VolumeRef PLAIN = new VolumeRef("plain", "");
  private static final int ROUNDS = 10;
  private static final int KEPT_SNAPSHOTS = 3;
  private static final int CLONED_ROUND = 2;

  /** A round has one write for this many blocks. */
  private static final int BLOCKS_PER_WRITE = 5;

  /** Longer than the time after which an idle volume is defragmented. */
  private static final Duration REST = Duration.ofSeconds(14);

  private static final Duration PAUSE = Duration.ofSeconds(1);
  private static final double MIB = 1 << 20;

  private final AshlarFileSystem fs;
  private final VolumeService volumes;
  private final VolumeCosts costs;
  private final int blocks;
  private final Map<VolumeRef, int[]> states = new HashMap<>();
  private double peakMib;
  private double maxDistinctMib;

  VolumeAging(AshlarFileSystem fs, VolumeService volumes, int blocks) {
    this.fs = fs;
    this.volumes = volumes;
    this.blocks = blocks;
    costs = new VolumeCosts(fs);
  }

  /** Needs a cluster without other data. */
  void run(Consumer<Result> out) throws IOException, InterruptedException {
    long freshReads;
    try (TrackedVolume volume = TrackedVolume.filled(volumes, VOLUME, blocks, "")) {
      freshReads = reads(VOLUME, volume.tags());
      rotate(volume);
    }
    int[] plain = agePlain();
    long startNs = System.nanoTime();
    costs.awaitRest(REST);
    double restSeconds = ScaleCase.secondsSince(startNs) - REST.toSeconds();
    double restedMib =
        usedMib() - fs.internal().usage(volumes.identity(PLAIN)).usage().allocatedBytes() / MIB;
    out.accept(space("space-peak", maxDistinctMib, peakMib));
    out.accept(space("space-at-rest", distinctMib(), restedMib).with("after-s", restSeconds));

    Map<VolumeRef, Long> reads = new HashMap<>();
    for (Map.Entry<VolumeRef, int[]> state : states.entrySet()) {
      reads.put(state.getKey(), reads(state.getKey(), state.getValue()));
    }
    out.accept(
        Result.of("scan-requests")
            .with("fresh", (double) freshReads)
            .with("without-snapshots", (double) reads(PLAIN, plain))
            .with("with-snapshots", (double) reads.getOrDefault(VOLUME, 0L))
            .with("clone", (double) reads.getOrDefault(CLONE, 0L)));
  }

  private static Result space(String step, double distinctMib, double usedMib) {
    return Result.of(step)
        .with("distinct-MiB", distinctMib)
        .with("used-MiB", usedMib)
        .with("ratio", usedMib / distinctMib);
  }

  private void rotate(TrackedVolume volume) throws IOException, InterruptedException {
    for (int round = 1; round <= ROUNDS; round++) {
      volume.overwrite(blocks / BLOCKS_PER_WRITE, 1 + round);
      volumes.snapshot(snapshot(round));
      states.put(VOLUME, volume.tags());
      states.put(snapshot(round), volume.tags());
      if (round == CLONED_ROUND) {
        volumes.cloneSnapshot(snapshot(round), CLONE);
        try (TrackedVolume clone = new TrackedVolume(volumes, CLONE, volume.tags())) {
          clone.overwrite(blocks / BLOCKS_PER_WRITE, -1);
          states.put(CLONE, clone.tags());
        }
      }
      maxDistinctMib = Math.max(maxDistinctMib, distinctMib());
      if (round > KEPT_SNAPSHOTS) {
        volumes.remove(snapshot(round - KEPT_SNAPSHOTS));
        states.remove(snapshot(round - KEPT_SNAPSHOTS));
      }
      Thread.sleep(PAUSE);
      peakMib = Math.max(peakMib, usedMib());
    }
  }

  private int[] agePlain() throws IOException {
    try (TrackedVolume volume = TrackedVolume.filled(volumes, PLAIN, blocks, "")) {
      for (int round = 1; round <= ROUNDS; round++) {
        volume.overwrite(blocks / BLOCKS_PER_WRITE, 1 + round);
      }
      return volume.tags();
    }
  }

  private static VolumeRef snapshot(int round) {
    return new VolumeRef(VOLUME.volume(), "round-" + round);
  }

  private double distinctMib() {
    long distinct =
        IntStream.range(0, blocks)
            .mapToLong(at -> states.values().stream().mapToInt(tags -> tags[at]).distinct().count())
            .sum();
    return distinct * TrackedVolume.BLOCK_BYTES / MIB;
  }

  /** The space on the disks, before encoding. */
  private double usedMib() throws IOException {
    Policy policy = Policy.parse(fs.admin().status().policy());
    return costs.diskBytes() / MIB * policy.k() / policy.width();
  }

  /** The requests to the chunk servers for a sequential read, which also checks the content. */
  private long reads(VolumeRef name, int[] tags) throws IOException {
    long before = fs.stats().blockReads();
    TrackedVolume.scan(volumes, name, tags);
    return fs.stats().blockReads() - before;
  }
}
