package dev.ashlar.torture;

import dev.ashlar.protocol.Policy;
import java.util.List;
import java.util.SplittableRandom;

/**
 * The cluster layout that a seed determines.
 *
 * @param policy the policy of all files except the replaced ones
 * @param replacedPolicy the policy of files that are replaced while being read; its small blocks
 *     give them several chunks
 * @param tolerated how many chunk servers may be damaged at a time
 * @param withTwoDisks how many chunk servers have two disks rather than one
 * @param ailments whether the run tests {@link DiskAilment}s, with an SSD in each chunk server and
 *     the default timeouts
 * @param used whether the run starts with a used cluster, which has small and unequal disks
 */
record Plan(
    long seed,
    int masters,
    int servers,
    String policy,
    String replacedPolicy,
    int tolerated,
    int withTwoDisks,
    boolean ailments,
    boolean used) {
  private static final long USED_SERVER_BYTES = 128L << 20;
  private static final long DISK_RESERVE_BYTES = 16L << 20;

  static Plan of(long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    String code =
        List.of("rs-3-2", "rs-4-2", "rs-2-1", "xor-2-1", "mirror-3").get(random.nextInt(5));
    String small = code + "-16k-128k";
    String policy = random.nextBoolean() ? code : small;
    return new Plan(
        seed, 3, 7, policy, small, Policy.parse(code).m(), random.nextInt(5), false, seed % 2 == 0);
  }

  /** A small cluster, in which every disk matters. The replaced files are on its SSDs. */
  static Plan forAilments(long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    String policy = List.of("rs-2-1", "rs-4-2", "mirror-3").get(random.nextInt(3));
    int servers = 3 + random.nextInt(2);
    return new Plan(seed, 3, servers, policy, "mirror-2-16k-128k@ssd", 1, servers, true, false);
  }

  /** The capacity of a disk in a used cluster. Servers and disks are numbered from 0. */
  long usedDiskBytes(int server, int disk) {
    long average = USED_SERVER_BYTES / (server < withTwoDisks ? 2 : 1);
    return DISK_RESERVE_BYTES + average / 100 * (80 + 20 * ((seed + server + disk) % 3));
  }

  /** The chunk size of the replaced files. */
  int chunkBytes() {
    return (int) Policy.parse(replacedPolicy).chunkBytes();
  }
}
