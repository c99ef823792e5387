package dev.ashlar.master.journal;

import dev.ashlar.master.journal.DiskCalls.Answer;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.query.ChunkLocator;
import dev.ashlar.master.state.JournalLogCommand;
import dev.ashlar.master.state.content.Journals.JournalRow;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.JournalReader;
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

/**
 * Turns a journal into a committed version without its writer. The data goes to mirrored chunks,
 * which can be written when too few disks are left for a stripe; the compactor re-encodes them
 * later. The leader decides and commits, and the servers of each chunk fetch its data. Every step
 * may be interrupted and repeated.
 */
record JournalFolder(Metadata metadata, DiskCalls calls, JournalPlacement placement) {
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
    while (done.end().records() < prefix.records()) {
      GroupRow group = placement.foldGroup(journal, Policies.of(file.attr().policy()));
      int needed = Policies.of(group.policy()).minimumBlocks();
      ChunkPlace chunk = stage(journal, group, chunks.size());
      List<Answer<JournalFolded>> answers =
          calls.gather(
              copy(ends, done.end(), prefix.records(), chunk),
              some -> stored(some).size() >= needed);
      List<Answer<JournalFolded>> copies = stored(answers);
      if (copies.size() >= needed) {
        done = copies.getFirst().reply();
        chunks.add(committed(chunk, copies));
        edits.addAll(done.edits());
      } else if (copies.isEmpty() && answers.size() >= needed) {
        int readable =
            answers.stream().mapToInt(answer -> answer.reply().end().records()).max().orElseThrow();
        prefix = judge(ends, Math.min(readable, prefix.records() - 1), acceptLoss);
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

  /** Has the reachable disks of a chunk store the data of the next records. */
  private List<CompletableFuture<Optional<Answer<JournalFolded>>>> copy(
      JournalEnds ends, Position start, int last, ChunkPlace chunk) throws AshlarException {
    BlockToken token = calls.tokenFor(ends.journal().id());
    IntFunction<FoldJournal> request =
        index ->
            new FoldJournal(
                token, ends.replicas(), ends.journal().ssd(), start, last, chunk, index);
    // Until the upgrade, a chunk server may not know the request, so the leader does its work.
    JournalReader.Block block =
        metadata.level() < FeatureLevel.FOLDS_ON_SERVERS
            ? new JournalReader(calls.world(), calls.sender(), request.apply(0)).read()
            : null;
    return IntStream.range(0, chunk.blocks().size())
        .filter(index -> chunk.blocks().get(index).reachable())
        .mapToObj(index -> send(chunk.blocks().get(index).disk(), request.apply(index), block))
        .toList();
  }

  private CompletableFuture<Optional<Answer<JournalFolded>>> send(
      long disk, FoldJournal request, JournalReader.@Nullable Block block) {
    if (block == null) {
      return calls.send(disk, request, null, JournalFolded.class);
    }
    Optional<Answer<JournalFolded>> answer = Optional.of(new Answer<>(disk, block.reply()));
    return block.reply().stored()
        ? calls
            .send(disk, block.write(request), block.data(), ChunkReply.Sealed.class)
            .thenApply(sealed -> sealed.flatMap(_ -> answer))
        : CompletableFuture.completedFuture(answer);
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
  CompletableFuture<List<Long>> delete(JournalRow journal, JournalDeletions deletions) {
    List<Long> left = new CopyOnWriteArrayList<>(Arrays.stream(journal.disks()).boxed().toList());
    CompletableFuture<?>[] replies =
        Arrays.stream(journal.disks())
            .boxed()
            .map(disk ->
                deletions
                    .delete(disk, journal.id())
                    .thenApply(deleted -> deleted && left.remove(disk)))
            .toArray(CompletableFuture<?>[]::new);
    return CompletableFuture.allOf(replies)
        .thenCompose(_ -> metadata.propose(new JournalLogCommand.ForgetJournal(journal.id())))
        .thenApply(_ -> left);
  }
}
