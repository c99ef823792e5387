package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.FreeSpace;
import dev.ashlar.master.placement.Narrowing;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.placement.SpaceReserve;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;

/** Writes files of one chunk to a {@link PlannedCluster}, following offers of narrower codes. */
final class PlannedClient {
  record File(String name, Policy code) {}

  final List<File> files = new ArrayList<>();
  private final PlannedCluster cluster;
  private final Policy policy;
  private final Random random = new Random(91);
  private int names;
  private boolean reencoding;

  /** The bytes that deletions and writes should still make up for. */
  private long owed;

  PlannedClient(PlannedCluster cluster, Policy policy) {
    this.cluster = cluster;
    this.policy = policy;
  }

  MasterReply.Space df() {
    return FreeSpace.space(cluster.topology(), cluster.view(), policy.toString());
  }

  long freeBytes() {
    return df().usableFreeBytes();
  }

  void assertFree(long bytes) {
    assertTrue(freeBytes() >= bytes, () -> df() + " shows less than " + bytes);
  }

  void fillTo(int percent) throws AshlarException {
    add(freeBytes() - df().usableBytes() / 100 * (100 - percent) - policy.chunkBytes());
  }

  /** Writes at least this much, while the leader does its duties. */
  void add(long bytes) throws AshlarException {
    for (owed += bytes; owed > 0; ) {
      owed -= put(true).chunkBytes();
      if (names % 16 == 0) {
        cluster.step();
      }
    }
  }

  /** Writes until the cluster refuses, and returns the amount. */
  long addAll() {
    long before = storedBytes();
    try {
      add(1L << 50);
    } catch (AshlarException full) {
      owed = 0;
    }
    return storedBytes() - before;
  }

  long storedBytes() {
    return files.stream().mapToLong(file -> file.code.chunkBytes()).sum();
  }

  /** Replaces the oldest of the newest files, again and again. The copy precedes the deletion. */
  void overwrite(long workingSet, long bytes) throws AshlarException {
    for (long done = 0; done < bytes; ) {
      int index = files.size();
      for (long newer = 0; newer < workingSet && index > 0; ) {
        newer += files.get(--index).code.chunkBytes();
      }
      File old = files.get(index);
      add(old.code.chunkBytes());
      delete(old);
      done += old.code.chunkBytes();
    }
  }

  /** Gives narrow data its policy. Like the re-encoder, it copies first, and may have to wait. */
  void reencode() throws AshlarException {
    for (File file : List.copyOf(files)) {
      if (NarrowPolicy.isNarrow(file.code)) {
        for (owed += file.code.chunkBytes(); owed > 0; ) {
          owed -= copy().chunkBytes();
        }
        delete(file);
        cluster.step();
      }
    }
  }

  private Policy copy() throws AshlarException {
    reencoding = true;
    try {
      return put(false);
    } catch (AshlarException noRoomYet) {
      cluster.settle();
      return put(false);
    } finally {
      reencoding = false;
    }
  }

  void delete(File file) {
    files.remove(file);
    StateFixture.done(cluster.world.ask(new Command.Unlink(Attr.ROOT, file.name)));
    cluster.world.reclaim();
  }

  private Placement placement() {
    ClusterView view = cluster.view();
    boolean inReserve = reencoding && Narrowing.mayUseReserve(cluster.topology(), view);
    return new Placement(
            cluster.topology(),
            inReserve ? SpaceReserve.includedIn(view) : SpaceReserve.excludedFrom(view))
        .of(policy);
  }

  /** Makes the decisions of the leader's allocator. */
  private Policy put(boolean acceptsNarrow) throws AshlarException {
    Placement placement = placement();
    Policy code = policy;
    if (acceptsNarrow && Narrowing.isPreferred(placement, policy)) {
      code = Narrowing.choose(placement, policy).orElseThrow();
    }
    while (true) {
      try {
        return store(code, group(placement, code));
      } catch (AshlarException refusal) {
        placement = placement();
        Optional<Policy> offer = Narrowing.choose(placement, code);
        code = offer.filter(_ -> acceptsNarrow).orElseThrow(() -> refusal);
      }
    }
  }

  private long group(Placement placement, Policy code) throws AshlarException {
    try {
      return placement.choose(code, 1, new long[0], random)[0];
    } catch (AshlarException noGroup) {
      placement.missingGroups(code, true).forEach(cluster.world::apply);
      return placement().choose(code, 1, new long[0], random)[0];
    }
  }

  private Policy store(Policy code, long group) {
    StateFixture world = cluster.world;
    Topology topology = cluster.topology();
    ClusterView view = reencoding ? SpaceReserve.includedIn(cluster.view()) : cluster.view();
    long skipped = 0;
    for (int i = 0; i < code.width(); i++) {
      skipped |= view.disk(topology.groups().get(group).target(i)).writable() ? 0 : 1L << i;
    }
    File file = new File(policy + "-" + names++, code);
    MasterReply.Opened opened =
        StateFixture.opened(
            world.ask(new Command.Create(Attr.ROOT, file.name, 0644, 0, 0, true, code.toString())));
    long size = code.chunkBytes();
    StateFixture.attr(
        world.commit(
            opened,
            size,
            true,
            world.sealed(world.allocate(opened, 0, 1, true, group).getFirst(), size, skipped)));
    files.add(file);
    return code;
  }
}
