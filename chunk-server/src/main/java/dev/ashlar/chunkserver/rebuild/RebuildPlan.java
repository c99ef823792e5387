package dev.ashlar.chunkserver.rebuild;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.MasterReply.Task;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The validated inputs of one rebuild, computed before any I/O.
 *
 * @param lengths the length of every block of the chunk
 * @param candidates the indexes of the readable blocks, in the order in which to try them
 * @param needed how many of them must be read; the rest of the k data blocks are empty and count as
 *     zeros
 */
public record RebuildPlan(
    Task.Rebuild task, Policy policy, long[] lengths, List<Integer> candidates, int needed) {

  /**
   * @throws AshlarException INVALID if the task is malformed, DATA_LOST if it names too few sources
   */
  public static RebuildPlan of(Task.Rebuild task) throws AshlarException {
    Policy policy = policy(task);
    int width = policy.width();
    if (task.sources().size() != width || task.roots().length != width) {
      throw invalid(
          task,
          "names "
              + task.sources().size()
              + " sources and "
              + task.roots().length
              + " roots, not "
              + width);
    }
    if (task.block().index() < 0 || task.block().index() >= width) {
      throw invalid(task, "is for an index that " + policy + " does not have");
    }
    if (task.storedLength() < 0 || task.storedLength() > policy.chunkBytes()) {
      throw invalid(task, "is for a chunk of " + task.storedLength() + " bytes");
    }
    long[] lengths = new long[width];
    List<Integer> candidates = new ArrayList<>();
    int absent = 0;
    // Start at a different source for every chunk, so that the rebuild of a whole disk spreads its
    // reads evenly over the servers.
    int first = Math.floorMod(Long.hashCode(task.block().chunk() * 0x9E3779B97F4A7C15L), width);
    for (int n = 0; n < width; n++) {
      int i = (first + n) % width;
      lengths[i] = BlockLayout.blockLength(policy, task.storedLength(), i);
      if (lengths[i] == 0) {
        absent += i < policy.k() ? 1 : 0;
      } else if (i != task.block().index() && task.sources().get(i).exists()) {
        candidates.add(i);
      }
    }
    int needed = Math.max(0, policy.k() - absent);
    if (lengths[task.block().index()] > 0
        && candidates.size() < needed
        && !task.sources().get(task.block().index()).exists()) {
      throw new AshlarException(
          ErrorCode.DATA_LOST,
          task.block()
              + " cannot be rebuilt: "
              + needed
              + " sources are needed, "
              + candidates.size()
              + " are known");
    }
    return new RebuildPlan(task, policy, lengths, List.copyOf(candidates), needed);
  }

  private static Policy policy(Task.Rebuild task) throws AshlarException {
    try {
      return Policy.parse(task.policy());
    } catch (IllegalArgumentException e) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "The rebuild of " + task.block() + " has a bad policy: " + e.getMessage(),
          e);
    }
  }

  private static AshlarException invalid(Task.Rebuild task, String problem) {
    return new AshlarException(ErrorCode.INVALID, "The rebuild of " + task.block() + " " + problem);
  }

  /**
   * Returns this plan with the sources on the server at this address first, then those on its host,
   * and then those of the hosts that have the most.
   */
  public RebuildPlan nearestFirst(String address) {
    Comparator<List<Integer>> distance =
        Comparator.comparing(
            site -> place(site.getFirst()).server(),
            Comparator.comparingInt(
                server -> server.equals(address) ? 0 : host(server).equals(host(address)) ? 1 : 2));
    return withCandidates(
        bySite(candidates, address).stream()
            .sorted(distance.thenComparingInt(site -> -site.size()))
            .flatMap(List::stream)
            .toList());
  }

  /** Groups sources by their host, or by their server on the host of this address. */
  Collection<List<Integer>> bySite(List<Integer> sources, String address) {
    Map<String, List<Integer>> sites = new LinkedHashMap<>();
    for (int i : sources) {
      String server = place(i).server();
      String site = host(server).equals(host(address)) ? server : host(server);
      sites.computeIfAbsent(site, _ -> new ArrayList<>()).add(i);
    }
    return sites.values();
  }

  private static String host(String address) {
    return address.substring(0, address.lastIndexOf(':') + 1);
  }

  RebuildPlan withCandidates(List<Integer> order) {
    return new RebuildPlan(task, policy, lengths, List.copyOf(order), needed);
  }

  /** The sources to use as long as none fails. */
  List<Integer> preferred() {
    return candidates.subList(0, Math.min(needed, candidates.size()));
  }

  /**
   * Returns variants of this plan that prefer the data blocks, each with a different first parity
   * block.
   */
  public List<RebuildPlan> alternatives() {
    List<Integer> sources = new ArrayList<>(candidates.stream().sorted().toList());
    int data = (int) sources.stream().filter(i -> i < policy.k()).count();
    List<RebuildPlan> plans = new ArrayList<>();
    do {
      plans.add(withCandidates(sources));
      Collections.rotate(sources.subList(data, sources.size()), -1);
    } while (data < needed && needed < sources.size() && data + plans.size() < sources.size());
    return plans;
  }

  /** The length of the block to rebuild; 0 if it is empty and therefore never stored. */
  public long length() {
    return lengths[task.block().index()];
  }

  /** The checksum root that the rebuilt block must have. */
  public int root() {
    return task.roots()[task.block().index()];
  }

  public BlockKey source(int index) {
    return new BlockKey(task.block().chunk(), task.block().version(), index);
  }

  public BlockPlace place(int index) {
    return task.sources().get(index);
  }

  /**
   * Returns how many bytes to read from source {@code index} for the range at {@code offset}: whole
   * slices, cut off at the source's end.
   */
  public int sourceBytes(int index, long offset, int range) {
    long slice = BlockLayout.SLICE_BYTES;
    long end = (offset + range + slice - 1) / slice * slice;
    return (int) Math.max(0, Math.min(end, lengths[index]) - offset);
  }
}
