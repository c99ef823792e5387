package dev.ashlar.client.internal.level1;

import dev.ashlar.client.internal.compact.ChunkPlan;
import dev.ashlar.client.internal.compact.Compaction;
import dev.ashlar.client.internal.read.ExtentCache;
import dev.ashlar.client.internal.read.ExtentPage;
import dev.ashlar.client.internal.read.StripedReader;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Lease;
import dev.ashlar.client.internal.stripe.StagingFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentReply.ChunkCandidate;
import dev.ashlar.protocol.message.ExtentReply.ChunkCandidates;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.Pack;
import dev.ashlar.protocol.message.MasterReply.PackFile;
import dev.ashlar.protocol.message.MasterReply.PackFiles;
import dev.ashlar.protocol.message.MasterReply.Packs;
import dev.ashlar.protocol.message.MasterRequest;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Lists and moves packs at feature level 1, where they are inodes and relocation does not exist.
 */
record PackCompaction(ClientServices services, Duration minAge) implements Compaction.Chunks {
  /** One page of packs, leaving out dense ones that are younger than {@code minAge}. */
  @Override
  public ChunkCandidates list(long after, int limit) throws AshlarException {
    return candidates(
        services.masters().query(new MasterRequest.ListPacks(after, limit), Packs.class),
        services.world().wallNs() - minAge.toNanos());
  }

  /** The inode of a pack stands in for its chunk id. */
  static ChunkCandidates candidates(Packs page, long settledBeforeNs) {
    List<ChunkCandidate> chunks = new ArrayList<>();
    for (Pack pack : page.packs()) {
      Attr attr = pack.attr();
      ChunkCandidate chunk =
          new ChunkCandidate(
              0, attr.inode(), attr.policy(), attr.size(), pack.liveBytes(), pack.files(), true);
      if (ChunkPlan.mostlyDead(chunk) || attr.changedNs() < settledBeforeNs) {
        chunks.add(chunk);
      }
    }
    return new ChunkCandidates(chunks, page.more() ? page.packs().getLast().attr().inode() : 0);
  }

  @Override
  public void evacuate(List<ChunkCandidate> batch) throws AshlarException {
    List<ByteBuffer> contents = new ArrayList<>();
    List<Command.PackedMove> moves = new ArrayList<>();
    AshlarException unreadable = null;
    try (StagingFile target =
        StagingFile.create(services, Attr.ROOT, 0, batch.getFirst().policy(), false)) {
      long capacity = target.policy().chunkBytes();
      for (ChunkCandidate pack : batch) {
        try {
          if (pack.liveBytes() <= capacity - end(moves)) {
            // NOT_FOUND: the pack was deleted with its last file.
            Calls.attempt(() -> read(pack.chunk(), contents, moves), ErrorCode.NOT_FOUND);
          }
        } catch (AshlarException e) {
          unreadable = e; // the files that were not read stay where they are
        }
      }
      if (!moves.isEmpty()) {
        List<CommittedChunk> chunks =
            new FixedChunkWrites(services)
                .upload(target, end(moves), writer -> writer.write(contents));
        Lease lease = target.lease();
        Command commit =
            new Command.CommitPack(
                lease.inode(), lease.epoch(), chunks, List.of(), moves, false, new long[0]);
        var _ = services.masters().submit(commit, MasterReply.Packed.class);
        lease.releasedByCommit();
      }
    }
    if (unreadable != null) {
      throw unreadable;
    }
  }

  private static long end(List<Command.PackedMove> moves) {
    return moves.isEmpty() ? 0 : moves.getLast().offset() + moves.getLast().length();
  }

  /** Reads the files of one pack. */
  private void read(long pack, List<ByteBuffer> contents, List<Command.PackedMove> moves)
      throws AshlarException {
    ExtentCache.Fetcher pages =
        (_, _) ->
            ExtentPage.of(
                FixedChunkReads.extents(
                    FixedChunkReads.layout(services.masters(), pack, 0, 1), 0, 1),
                0);
    try (StripedReader reader =
        new StripedReader(services, "pack " + pack, pages.fetch(0, 1), pages)) {
      List<PackFile> files =
          services.masters().query(new MasterRequest.GetPack(pack), PackFiles.class).files();
      for (PackFile file : files) {
        ByteBuffer bytes = ByteBuffer.allocate((int) file.length());
        if (reader.read(file.offset(), bytes) != file.length()) {
          throw new AshlarException(
              ErrorCode.INTERNAL, "File " + file.inode() + " is outside its pack " + pack);
        }
        contents.add(bytes.flip());
        moves.add(
            new Command.PackedMove(file.inode(), pack, file.offset(), file.length(), end(moves)));
      }
    }
  }
}
