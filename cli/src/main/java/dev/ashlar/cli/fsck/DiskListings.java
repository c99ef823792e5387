package dev.ashlar.cli.fsck;

import dev.ashlar.cli.Program;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import java.io.IOException;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** The blocks that each reachable disk held at the start of an fsck run. Not thread-safe. */
final class DiskListings {
  private static final int PAGE = 1_000;
  private static final int PARALLEL = 8;
  private static final BlockKey START = new BlockKey(Long.MIN_VALUE, 0, 0);

  private final FsckCluster cluster;
  private final ScratchSpace scratch;
  private final Findings findings;
  private final Map<Long, DiskBlocks> listed = new ConcurrentHashMap<>();
  private final Map<Long, String> serverByDisk = new HashMap<>();
  private final Map<String, String> addresses = new HashMap<>();

  DiskListings(FsckCluster cluster, ScratchSpace scratch, Findings findings) {
    this.cluster = cluster;
    this.scratch = scratch;
    this.findings = findings;
  }

  /** Lists the disks concurrently, and reports those that do not respond. */
  void load() throws IOException {
    ClusterStatus status = cluster.status();
    status.servers().forEach(s -> addresses.put(s.name(), s.address()));
    Tasks tasks =
        new Tasks(PARALLEL, message -> findings.taskFailed(Problem.Kind.UNREACHABLE, message));
    for (ClusterStatus.Disk d : status.disks()) {
      serverByDisk.put(d.id(), d.server());
      if (d.state().equals("up") || d.state().equals("full") || d.state().equals("suspect")) {
        tasks.start(d.server() + ", disk " + Long.toHexString(d.id()), () -> tryList(d));
      }
    }
    tasks.join();
  }

  /** Handles a server's failure here, because {@link Tasks} would skip the remaining disks. */
  private void tryList(ClusterStatus.Disk disk) throws IOException {
    try {
      list(disk);
    } catch (AshlarException e) {
      findings.add(
          new Problem(
              Problem.Kind.UNREACHABLE,
              "",
              -1,
              "",
              -1,
              disk.server(),
              Long.toHexString(disk.id()),
              Program.explain(e)));
    }
  }

  private void list(ClusterStatus.Disk disk) throws IOException {
    DiskBlocks blocks = new DiskBlocks(scratch);
    BlockKey after = START;
    boolean more = true;
    while (more) {
      ChunkReply.Blocks page = cluster.listBlocks(address(disk.server()), disk.id(), after, PAGE);
      page.blocks().forEach(blocks::add);
      more = page.more() && !page.blocks().isEmpty();
      after = page.blocks().isEmpty() ? after : page.blocks().getLast().block();
    }
    listed.put(disk.id(), blocks);
  }

  /** Returns the listings by disk id. Disks that could not be listed are absent. */
  Map<Long, DiskBlocks> byDisk() {
    return Collections.unmodifiableMap(listed);
  }

  boolean contains(long disk) {
    return listed.containsKey(disk);
  }

  long blockCount() {
    return listed.values().stream().mapToLong(DiskBlocks::size).sum();
  }

  /** Marks a block as referenced and returns its entry, or null if the disk did not list it. */
  @Nullable BlockEntry reference(long disk, BlockKey block) {
    DiskBlocks blocks = listed.get(disk);
    long at = blocks == null ? -1 : blocks.find(block);
    if (blocks == null || at < 0) {
      return null;
    }
    blocks.markReferenced(at);
    return blocks.entry(at);
  }

  /** The place of a block on any disk that has listed it. Several threads may call this at once. */
  synchronized BlockPlace find(BlockKey block) {
    return listed.entrySet().stream()
        .filter(disk -> disk.getValue().find(block) >= 0)
        .map(disk -> new BlockPlace(address(server(disk.getKey())), disk.getKey(), false))
        .findFirst()
        .orElse(BlockPlace.NOWHERE);
  }

  /** Returns the name of a disk's server, or an empty string for an unknown disk. */
  String server(long disk) {
    return serverByDisk.getOrDefault(disk, "");
  }

  String address(String server) {
    return addresses.getOrDefault(server, server);
  }
}
