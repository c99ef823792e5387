package dev.ashlar.client.internal.compact;

import dev.ashlar.client.internal.write.Packer;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply.Pack;
import dev.ashlar.protocol.message.MasterReply.Packs;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Which packs are copied together into a new one: those of which less than half is still a file's,
 * to give space back, and small ones that came one by one, to have fewer chunks and less padding. A
 * new pack is full of living bytes, and not small unless it had to be made for a sparse one: so no
 * byte is copied again and again.
 *
 * <p>Packs are told page by page, and of each policy only those are kept that the next new pack is
 * made of: a cluster may have more than fit into memory. Not thread-safe.
 */
public final class RepackPlan {
  /** Less than this part of the largest pack is small: 1 MiB unless chunks are tiny. */
  private static final int SMALL_PART = 4;

  /** With so many files a pack is not small, however few bytes they have. */
  private static final int MANY_FILES = Command.CommitPack.MAX_FILES / 2;

  private final long before;
  private final Map<String, NewPack> filling = new TreeMap<>();

  /**
   * A plan that knows of no packs.
   *
   * @param before small packs are left alone that were made after this time, ns since 1970: more
   *     may come, or their files may go again
   */
  public RepackPlan(long before) {
    this.before = before;
  }

  /** Takes the next packs. Returns those to be copied now, each list into one. */
  public List<List<Pack>> next(Packs page) {
    List<List<Pack>> full = new ArrayList<>();
    for (Pack p : page.packs()) {
      NewPack target = filling.computeIfAbsent(p.attr().policy(), NewPack::new);
      if (!target.wants(p)) {
        continue;
      }
      if (!target.hasRoom(p)) {
        target.end(full);
        target = new NewPack(p.attr().policy());
        filling.put(p.attr().policy(), target);
      }
      target.add(p);
    }
    if (!page.more()) {
      filling.values().forEach(target -> target.end(full));
      filling.clear();
    }
    return full;
  }

  private static boolean sparse(Pack p) {
    return p.liveBytes() < p.attr().size() / 2;
  }

  /** What the next new pack of a policy is made of. */
  private final class NewPack {
    /** Most bytes of a pack of this policy. */
    private final long most;

    private final List<Pack> packs = new ArrayList<>();
    private long bytes;
    private long files;

    NewPack(String policy) {
      this.most = Math.min(Packer.MOST_BYTES, Policy.parse(policy).chunkBytes());
    }

    boolean wants(Pack p) {
      return sparse(p) || small(p.attr().size(), p.files()) && p.attr().changedNs() < before;
    }

    boolean hasRoom(Pack p) {
      return bytes + p.liveBytes() <= most && files + p.files() <= Command.CommitPack.MAX_FILES;
    }

    void add(Pack p) {
      packs.add(p);
      bytes += p.liveBytes();
      files += p.files();
    }

    /** Hands the packs out if copying them is worth it. */
    void end(List<List<Pack>> full) {
      if (!small(bytes, files) || packs.stream().anyMatch(RepackPlan::sparse)) {
        full.add(packs);
      }
    }

    private boolean small(long size, long count) {
      return size < most / SMALL_PART && count < MANY_FILES;
    }
  }
}
