package dev.ashlar.master.query;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.ClusterView.DiskView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.SpaceReserve;
import dev.ashlar.master.state.cluster.Tokens;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentReply.Committed;
import dev.ashlar.protocol.message.JournalReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.PosixReply;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/**
 * Tells clients where the blocks of a chunk are. It combines the chunk's row in the metadata with
 * the leader's view of which disks are available, and adds a <i>token</i>: the signed permission
 * that chunk servers require for access to the blocks.
 */
public final class ChunkLocator {
  private ChunkLocator() {}

  /**
   * Returns the locations from which to read a committed chunk.
   *
   * @param includeMissing whether to include blocks recorded as missing if too few others are
   *     readable; most of their bytes may be intact, and the reader verifies each slice
   */
  public static ChunkPlace forReading(
      int index,
      ChunkRow stored,
      LossRow loss,
      GroupRow group,
      ClusterView view,
      Tokens tokens,
      boolean includeMissing) {
    ChunkRow row = loss.intact(stored, group);
    Policy policy = Policies.of(group.policy());
    List<BlockPlace> blocks = places(row, group, policy, view, v -> v.health().readable());
    long absent = Chunks.all(policy) & ~Chunks.stored(row, policy);
    long reachable = blocks.stream().filter(BlockPlace::reachable).count();
    BlockToken token = tokens.issue(row.chunk(), row.version(), BlockToken.READ, 0, group.id());
    long lost = 0;
    if (reachable + Long.bitCount(absent) < policy.k()) {
      blocks = places(row, group, policy, view, _ -> true); // try unresponsive servers too
      if (includeMissing) {
        lost = lostBlocks(blocks, policy, absent);
        addDoubtful(blocks, stored, loss, group, policy, view);
        addSilent(blocks, lost, group, view);
      }
    }
    return new ChunkPlace(
        index,
        row.chunk(),
        row.version(),
        lost,
        row.storedLength(),
        row.validLength(),
        group.id(),
        group.epoch(),
        blocks,
        row.roots(),
        token);
  }

  /** Whether readers are told that the chunk has {@linkplain ChunkPlace#lostBlocks lost blocks}. */
  static boolean isLost(ChunkRow stored, LossRow loss, GroupRow group, ClusterView view) {
    ChunkRow row = loss.intact(stored, group);
    Policy policy = Policies.of(group.policy());
    long absent = Chunks.all(policy) & ~Chunks.stored(row, policy);
    return lostBlocks(places(row, group, policy, view, _ -> true), policy, absent) != 0;
  }

  /** What is left of a lost block on a silent disk is away, and readers must not give it up. */
  private static void addSilent(
      List<BlockPlace> blocks, long lost, GroupRow group, ClusterView view) {
    for (int i = 0; i < blocks.size(); i++) {
      for (long disk : new long[] {group.members()[i], group.replacements()[i]}) {
        if (Chunks.has(lost, i)
            && !blocks.get(i).exists()
            && disk != 0
            && view.disk(disk).health().isSilent()) {
          blocks.set(i, at(disk, disk != group.members()[i], view, _ -> true));
        }
      }
    }
  }

  /** See {@link ChunkPlace#lostBlocks}. */
  private static long lostBlocks(List<BlockPlace> blocks, Policy policy, long absent) {
    long lost = 0;
    for (int i = 0; i < blocks.size(); i++) {
      lost |= blocks.get(i).exists() || Chunks.has(absent, i) ? 0 : 1L << i;
    }
    return Long.bitCount(lost) > policy.m() ? lost : 0;
  }

  private static List<BlockPlace> places(
      ChunkRow row, GroupRow group, Policy policy, ClusterView view, Predicate<DiskView> good) {
    long stored = Chunks.stored(row, policy);
    List<BlockPlace> blocks = new ArrayList<>();
    for (int i = 0; i < policy.width(); i++) {
      BlockPlace member =
          Chunks.has(stored & ~row.missing(), i)
              ? at(group.members()[i], false, view, good)
              : BlockPlace.NOWHERE;
      BlockPlace replacement =
          Chunks.has(stored & row.onReplacement(), i)
              ? at(group.replacements()[i], true, view, good)
              : BlockPlace.NOWHERE;
      boolean better =
          !member.exists() || (member.server().isEmpty() && !replacement.server().isEmpty());
      blocks.add(better ? replacement : member);
    }
    return blocks;
  }

  /**
   * Adds what may be left of the blocks that are not intact. The remains are on the member, unless
   * it is unavailable or they have been salvaged onto its replacement.
   */
  private static void addDoubtful(
      List<BlockPlace> blocks,
      ChunkRow row,
      LossRow loss,
      GroupRow group,
      Policy policy,
      ClusterView view) {
    for (int i = 0; i < policy.width(); i++) {
      long member = group.members()[i];
      long replacement = group.replacements()[i];
      for (long disk :
          loss.isBestOnReplacement(row, group, i)
              ? new long[] {replacement, member}
              : new long[] {member, replacement}) {
        DiskView v = view.disk(disk);
        if (!blocks.get(i).exists()
            && Chunks.has(Chunks.stored(row, policy), i)
            && disk != 0
            && v.health().readable()) {
          blocks.set(i, new BlockPlace(v.address(), disk, disk != group.members()[i]));
        }
      }
    }
  }

  /**
   * A disk that is neither usable nor lost gets an empty address: the block exists but is
   * unavailable.
   */
  private static BlockPlace at(
      long disk, boolean replacement, ClusterView view, Predicate<DiskView> good) {
    DiskView v = view.disk(disk);
    if (v.health() == Health.LOST) {
      return BlockPlace.NOWHERE;
    }
    return new BlockPlace(good.test(v) ? v.address() : "", disk, replacement);
  }

  /**
   * Adds addresses and a signed token to a writer's location, for which the state machine knows
   * only disks.
   */
  private static ChunkPlace forWriting(ChunkPlace p, ClusterView disks, Tokens tokens) {
    boolean useReserve = (p.token().rights() & BlockToken.USE_RESERVE) != 0;
    ClusterView view = useReserve ? SpaceReserve.includedIn(disks) : disks;
    List<BlockPlace> blocks = new ArrayList<>();
    for (BlockPlace b : p.blocks()) {
      BlockPlace place = at(b.disk(), b.replacement(), view, DiskView::writable);
      blocks.add(place.reachable() ? place : BlockPlace.NOWHERE);
    }
    BlockToken t = p.token();
    BlockToken signed = tokens.issue(t.chunk(), t.version(), t.rights(), t.epoch(), t.group());
    return new ChunkPlace(
        p.index(),
        p.chunk(),
        p.version(),
        p.lostBlocks(),
        p.storedLength(),
        p.validLength(),
        p.group(),
        p.groupEpoch(),
        blocks,
        p.roots(),
        signed);
  }

  /** Whether block {@code index} of a committed chunk should be on this disk. */
  static boolean expected(ChunkRow row, GroupRow group, Policy policy, int index, long disk) {
    if (!Chunks.has(Chunks.stored(row, policy), index)) {
      return false;
    }
    return group.members()[index] == disk && !Chunks.has(row.missing(), index)
        || group.replacements()[index] == disk && Chunks.has(row.onReplacement(), index);
  }

  /**
   * Adds server addresses and signed write tokens to the chunk locations in a reply of the state
   * machine. Other replies are returned unchanged.
   */
  public static Message completeReply(Message reply, ClusterView view, Tokens tokens) {
    return switch (reply) {
      case MasterReply.Opened o ->
          new MasterReply.Opened(o.attr(), o.epoch(), forWriting(o.chunks(), view, tokens));
      case MasterReply.Allocated a ->
          new MasterReply.Allocated(forWriting(a.chunks(), view, tokens));
      case MasterReply.Packed(List<MasterReply.PackedOutcome> outcomes, MasterReply.Opened next)
          when next != null ->
          new MasterReply.Packed(
              outcomes,
              new MasterReply.Opened(
                  next.attr(), next.epoch(), forWriting(next.chunks(), view, tokens)));
      case PosixReply.SmallFilesCommitted s ->
          new PosixReply.SmallFilesCommitted(s.outcomes(), forWriting(s.next(), view, tokens));
      case JournalReply.JournalOpened j ->
          new JournalReply.JournalOpened(forWriting(j.place(), view, tokens), j.ssd());
      case ExtentReply.FilesCommitted c ->
          new ExtentReply.FilesCommitted(
              c.outcomes(), c.usage(), forWriting(c.next(), view, tokens), c.reasons());
      case Committed c -> new Committed(c.attr(), c.usage(), forWriting(c.next(), view, tokens));
      default -> reply;
    };
  }

  private static List<ChunkPlace> forWriting(
      List<ChunkPlace> places, ClusterView view, Tokens tokens) {
    return places.stream().map(p -> forWriting(p, view, tokens)).toList();
  }
}
