package dev.ashlar.cluster;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.jspecify.annotations.NullMarked;

/** Damages random chunks of a cluster, most of them beyond their policy, and remembers how. */
@NullMarked
final class RandomDamage {
  private static final int SLICE = BlockLayout.SLICE_BYTES;

  /**
   * @param slices the destroyed slices of each block
   */
  private record Victim(Policy policy, ChunkPlace place, List<BitSet> slices) {}

  private final ChunkLoss loss;
  private final Map<Long, Victim> victims = new LinkedHashMap<>();

  /** The masters are not told. */
  RandomDamage(InProcessCluster cluster, AshlarFileSystem fs, Random random) throws Exception {
    loss = new ChunkLoss(cluster, fs);
    Map<Long, ExtentReply.Chunk> chunks = new LinkedHashMap<>();
    for (var request = ExtentRequest.ScanContent.all(1_000); request != null; ) {
      ExtentReply.ContentPage page = fs.admin().scanContent(request);
      page.files().forEach(file -> file.chunks().forEach(c -> chunks.put(c.place().chunk(), c)));
      request = page.next();
    }
    for (ExtentReply.Chunk chunk : chunks.values()) {
      if (random.nextInt(BlockLayout.slices(chunk.place().storedLength()) < 4 ? 12 : 2) == 0
          || chunk.place().storedLength() > 16 * SLICE) {
        damage(Policy.parse(chunk.policy()), chunk.place(), random);
      }
    }
  }

  private void damage(Policy policy, ChunkPlace place, Random random) throws Exception {
    Victim victim =
        new Victim(
            policy, place, IntStream.range(0, policy.width()).mapToObj(_ -> new BitSet()).toList());
    victims.put(place.chunk(), victim);
    List<Integer> blocks =
        new ArrayList<>(
            IntStream.range(0, policy.width()).filter(i -> slices(victim, i) > 0).boxed().toList());
    Collections.shuffle(blocks, random);
    int[] rows = random.ints(1 + random.nextInt(3), 0, slices(victim, 0)).toArray();
    List<Integer> deleted = new ArrayList<>();
    for (int block :
        blocks.subList(0, Math.min(blocks.size(), policy.m() + 1 + random.nextInt(2)))) {
      if (random.nextInt(3) == 0) {
        deleted.add(block);
        victim.slices.get(block).set(0, slices(victim, block));
        continue;
      }
      for (int row : rows) {
        int slice = random.nextInt(5) == 0 ? random.nextInt(slices(victim, block)) : row;
        if (slice < slices(victim, block) && !victim.slices.get(block).get(slice)) {
          victim.slices.get(block).set(slice);
          // Equal changes of two blocks cancel out in a sum, and a rebuild from them succeeds.
          long last = BlockLayout.blockLength(policy, place.storedLength(), block) - 1;
          loss.spoilByte(place, block, Math.min(last, (long) slice * SLICE + block));
        }
      }
    }
    for (int block : deleted) { // last, because the masters may notice it and start a rebuild
      loss.delete(place, block);
    }
  }

  private static int slices(Victim victim, int block) {
    return BlockLayout.slices(
        BlockLayout.blockLength(victim.policy, victim.place.storedLength(), block));
  }

  void tellMasters() throws Exception {
    for (Victim victim : victims.values()) {
      for (int block = 0; block < victim.policy.width(); block++) {
        if (!victim.slices.get(block).isEmpty()) {
          loss.report(victim.place, block);
        }
      }
    }
  }

  /** Whether a byte of a chunk was destroyed, along with too much of its stripe to decode it. */
  boolean hasDestroyed(long chunk, long offset) {
    Victim victim = victims.get(chunk);
    if (victim == null) {
      return false;
    }
    Policy policy = victim.policy;
    int block = (int) (offset % policy.stripeBytes() / policy.cellBytes());
    int slice =
        (int)
            ((offset / policy.stripeBytes() * policy.cellBytes() + offset % policy.cellBytes())
                / SLICE);
    return victim.slices.get(block).get(slice)
        && victim.slices.stream().filter(bad -> bad.get(slice)).count() > policy.m();
  }
}
