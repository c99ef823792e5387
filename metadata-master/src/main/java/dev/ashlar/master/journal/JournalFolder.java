package dev.ashlar.master.journal;

import dev.ashlar.master.journal.DiskCalls.Answer;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.query.ChunkLocator;
import dev.ashlar.master.state.lease.Journals.JournalRow;
import dev.ashlar.master.state.log.JournalLogCommand;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.storage.JournalReader;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkReply.JournalFolded;
import dev.ashlar.protocol.message.ChunkRequest.FoldJournal;
import dev.ashlar.protocol.message.ChunkRequest.FoldJournal.Position;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Turns a journal into a committed version without its writer. The data goes to mirrored chunks,
 * which can be written when too few disks are left for a stripe; the compactor re-encodes them
 * later. The leader decides and commits, and the servers of each chunk fetch its data. If they fail
 * or disagree, the leader reads the rest itself. Every step may be interrupted and repeated.
 */
record JournalFolder(Metadata metadata, DiskCalls calls, JournalPlacement placement) {
  private static final Logger LOG = LoggerFactory.getLogger(JournalFolder.class);
  private static final JournalFolded NOTHING =
      new JournalFolded(new Position(0, 0, 0), List.of(), 0, 0, 0, 0);

  /**
   * Returns the records that were published. With {@code acceptLoss}, unreadable ones are given up.
   */
  JournalEnds.Prefix fold(JournalRow journal, boolean acceptLoss) throws AshlarException {
    JournalEnds ends = JournalEnds.fence(calls, journal);
    InodeRow file = metadata.read(t -> t.inode(journal.inode()));
    if (file == null) {
      metadata.proposeAndWait(new JournalLogCommand.FinishFold(journal.id(), null));
      return new JournalEnds.Prefix(0, "");
    }
    JournalEnds.Prefix prefix = judge(ends, ends.last(), acceptLoss);
    List<CommittedChunk> chunks = new ArrayList<>();
    List<Edit> edits = new ArrayList<>();
    JournalFolded done = NOTHING;
    boolean onServers = true;
    while (done.end().records() < prefix.records()) {
      GroupRow group = placement.foldGroup(journal, Policies.of(file.attr().policy()));
      int needed = Policies.of(group.policy()).minimumBlocks();
      ChunkPlace chunk = stage(journal, group, chunks.size());
      IntFunction<FoldJournal> requests = requests(ends, done.end(), prefix.records(), chunk);
      JournalReader.Block block =
          onServers
              ? null
              : new JournalReader(calls.world(), calls.sender(), requests.apply(0)).read();
      if (block != null && !block.reply().stored()) {
        int readable = block.reply().end().records();
        prefix = judge(ends, Math.min(readable, prefix.records() - 1), acceptLoss);
        continue;
      }
      var sent =
          IntStream.range(0, chunk.blocks().size())
              .filter(index -> chunk.blocks().get(index).reachable())
              .mapToObj(index -> copy(requests.apply(index), block))
              .toList();
      List<Answer<JournalFolded>> copies =
          stored(calls.gather(sent, some -> stored(some).size() >= needed));
      if (copies.size() >= needed) {
        done = copies.getFirst().reply();
        chunks.add(committed(chunk, copies));
        edits.addAll(done.edits());
      } else if (onServers) {
        onServers = false;
      } else {
        throw new AshlarException(
            ErrorCode.UNAVAILABLE, "too few disks accepted a copy of its data");
      }
    }
    metadata.proposeAndWait(
        new JournalLogCommand.FinishFold(
            journal.id(),
            chunks.isEmpty()
                ? null
                : new JournalLogCommand.FoldedContent(
                    chunks.getFirst(),
                    edits,
                    done.size(),
                    done.modifiedNs(),
                    chunks.subList(1, chunks.size()))));
    if (!onServers) {
      LOG.warn(
          "The chunk servers could not fold journal {}, so the leader copied its data",
          Long.toHexString(journal.id()));
    }
    return prefix;
  }

  private JournalEnds.Prefix judge(JournalEnds ends, int readable, boolean acceptLoss)
      throws AshlarException {
    JournalEnds.Prefix prefix = ends.prefix(readable);
    if (!prefix.loss().isEmpty() && !acceptLoss) {
      boolean mayReturn =
          Arrays.stream(ends.journal().disks())
              .anyMatch(disk -> calls.view().disk(disk).health() != Health.LOST);
      throw new AshlarException(
          mayReturn ? ErrorCode.DATA_AWAY : ErrorCode.DATA_LOST, prefix.loss());
    }
    return prefix;
  }

  private ChunkPlace stage(JournalRow journal, GroupRow group, int slot) throws AshlarException {
    Message staged =
        metadata.proposeAndWait(
            new JournalLogCommand.StageFold(journal.id(), group.policy(), group.id(), slot));
    return ((MasterReply.Allocated)
            ChunkLocator.completeReply(staged, calls.view(), calls.tokens().get()))
        .chunks()
        .getFirst();
  }

  /** The request for each copy of a chunk that takes the data of the next records. */
  private IntFunction<FoldJournal> requests(
      JournalEnds ends, Position start, int last, ChunkPlace chunk) {
    BlockToken token = calls.tokenFor(ends.journal().id());
    return index ->
        new FoldJournal(token, ends.replicas(), ends.journal().ssd(), start, last, chunk, index);
  }

  /** Stores one copy. Its server fetches the data unless the leader has read the block. */
  private CompletableFuture<Optional<Answer<JournalFolded>>> copy(
      FoldJournal request, JournalReader.@Nullable Block block) {
    long disk = request.chunk().blocks().get(request.index()).disk();
    return block == null
        ? calls.send(disk, request, null, JournalFolded.class)
        : calls
            .send(disk, block.write(request), block.data(), ChunkReply.Sealed.class)
            .thenApply(sealed -> sealed.map(_ -> new Answer<>(disk, block.reply())));
  }

  /** The answers of the disks that have stored the same block as the first of them. */
  private static List<Answer<JournalFolded>> stored(List<Answer<JournalFolded>> answers) {
    var stored = answers.stream().filter(answer -> answer.reply().stored()).toList();
    return stored.stream()
        .filter(answer -> answer.reply().equals(stored.getFirst().reply()))
        .toList();
  }

  private static CommittedChunk committed(ChunkPlace chunk, List<Answer<JournalFolded>> copies) {
    List<Long> disks = chunk.blocks().stream().map(BlockPlace::disk).toList();
    long sealed = copies.stream().mapToLong(copy -> Chunks.bit(disks.indexOf(copy.disk()))).sum();
    JournalFolded block = copies.getFirst().reply();
    int[] roots = new int[disks.size()];
    Arrays.fill(roots, block.root());
    return new CommittedChunk(
        chunk.index(),
        chunk.chunk(),
        chunk.version(),
        block.length(),
        chunk.group(),
        chunk.groupEpoch(),
        sealed,
        0,
        roots);
  }

  /** Deletes the records of an ended journal. Returns the disks that may still have some. */
  CompletableFuture<List<Long>> delete(JournalRow journal) {
    List<Long> left = new CopyOnWriteArrayList<>(Arrays.stream(journal.disks()).boxed().toList());
    CompletableFuture<?>[] replies =
        Arrays.stream(journal.disks())
            .boxed()
            .map(disk ->
                calls
                    .deleteJournal(disk, journal.id())
                    .thenApply(deleted -> deleted && left.remove(disk)))
            .toArray(CompletableFuture<?>[]::new);
    return CompletableFuture.allOf(replies)
        .thenCompose(_ -> metadata.propose(new JournalLogCommand.ForgetJournal(journal.id())))
        .thenApply(_ -> left);
  }
}
