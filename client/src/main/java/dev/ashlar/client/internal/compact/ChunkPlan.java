package dev.ashlar.client.internal.compact;

import dev.ashlar.client.internal.batch.PackWriter;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentReply.ChunkCandidate;
import dev.ashlar.protocol.message.ExtentReply.ChunkCandidates;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Selects chunks for compaction, in batches that each become one new chunk. It takes mostly dead
 * chunks, and small packs only once they add up to a large one, which avoids repeated copying.
 * Keeps only one open batch per policy, because the candidates may not fit into memory.
 */
public final class ChunkPlan {
  /** A pack below this fraction of the largest pack is small. */
  private static final int SMALL_DIVISOR = 4;

  /** A pack with this many files is not small, however few bytes it has. */
  private static final int MANY_FILES = CommitFiles.MAX_FILES / 2;

  /** The least space that is worth repointing one extent. */
  private static final int BYTES_PER_REFERENCE = 256;

  private final Map<String, Bin> open = new TreeMap<>();

  /** Takes the next page of candidates and returns the batches that are complete. */
  public List<List<ChunkCandidate>> next(ChunkCandidates page) {
    List<List<ChunkCandidate>> batches = new ArrayList<>();
    for (ChunkCandidate chunk : page.chunks()) {
      open.computeIfAbsent(chunk.policy(), Bin::new).offer(chunk, batches);
    }
    if (page.next() == 0) {
      open.values().forEach(bin -> bin.drainTo(batches));
    }
    return batches;
  }

  public static boolean mostlyDead(ChunkCandidate chunk) {
    return chunk.liveBytes() < chunk.storedBytes() / 2;
  }

  /** Whether the freed space justifies repointing every reference to a heavily cloned chunk. */
  private static boolean worthMoving(ChunkCandidate chunk) {
    return chunk.references() <= Relocator.MAX_MOVES
        || chunk.storedBytes() - chunk.liveBytes() >= chunk.references() * BYTES_PER_REFERENCE;
  }

  private static final class Bin {
    private final long maxBytes;
    private final List<ChunkCandidate> chunks = new ArrayList<>();
    private long bytes;
    private long references;

    Bin(String policy) {
      this.maxBytes = Math.min(PackWriter.MAX_BYTES, Policy.parse(policy).chunkBytes());
    }

    void offer(ChunkCandidate chunk, List<List<ChunkCandidate>> batches) {
      if (!worthMoving(chunk)
          || !mostlyDead(chunk)
              && !(chunk.pack() && small(chunk.storedBytes(), chunk.references()))) {
        return;
      }
      if (bytes + chunk.liveBytes() > maxBytes
          || references + chunk.references() > CommitFiles.MAX_FILES) {
        drainTo(batches);
      }
      chunks.add(chunk);
      bytes += chunk.liveBytes();
      references += chunk.references();
    }

    void drainTo(List<List<ChunkCandidate>> batches) {
      if (!small(bytes, references) || chunks.stream().anyMatch(ChunkPlan::mostlyDead)) {
        batches.add(List.copyOf(chunks));
      }
      chunks.clear();
      bytes = 0;
      references = 0;
    }

    private boolean small(long size, long files) {
      return size < maxBytes / SMALL_DIVISOR && files < MANY_FILES;
    }
  }
}
