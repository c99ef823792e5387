package dev.ashlar.master.journal;

import dev.ashlar.master.journal.DiskCalls.Answer;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.query.ChunkLocator;
import dev.ashlar.master.state.JournalLogCommand;
import dev.ashlar.master.state.content.Journals.JournalRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Writes the data of a journal's records to mirrored chunks, and holds one of them in memory. */
final class FoldWriter implements JournalReader.Sink {
  /** Fits into one block and one request. */
  private static final int CHUNK_BYTES = JournalFormat.MAX_BYTES;

  private final Metadata metadata;
  private final DiskCalls calls;
  private final JournalPlacement placement;
  private final JournalRow journal;
  private final Policy filePolicy;
  private final ByteArrayOutputStream data = new ByteArrayOutputStream();
  private final List<CommittedChunk> chunks = new ArrayList<>();
  private final List<Edit> edits = new ArrayList<>();
  private long size;
  private long modifiedNs;

  FoldWriter(JournalFolder folder, JournalRow journal, Policy filePolicy) {
    metadata = folder.metadata();
    calls = folder.calls();
    placement = folder.placement();
    this.journal = journal;
    this.filePolicy = filePolicy;
  }

  @Override
  public void accept(JournalFormat.Entry entry) throws AshlarException {
    for (JournalFormat.Write write : entry.writes()) {
      for (int done = 0; done < write.bytes().length; ) {
        if (data.size() == CHUNK_BYTES) {
          store();
        }
        int length = Math.min(write.bytes().length - done, CHUNK_BYTES - data.size());
        addEdit(write.offset() + done, length);
        data.write(write.bytes(), done, length);
        done += length;
      }
    }
    size = entry.size();
    modifiedNs = entry.modifiedNs();
  }

  private void addEdit(long offset, int length) {
    boolean continues =
        data.size() > 0 && edits.getLast().offset() + edits.getLast().length() == offset;
    Edit start = continues ? edits.removeLast() : new Edit(offset, 0, chunks.size(), data.size());
    edits.add(new Edit(start.offset(), start.length() + length, start.slot(), start.chunkOffset()));
  }

  /** Stores the last chunk. Returns null if there were no records. */
  JournalLogCommand.@Nullable FoldedContent finish() throws AshlarException {
    if (edits.isEmpty()) {
      return null;
    }
    store();
    return new JournalLogCommand.FoldedContent(
        chunks.getFirst(), edits, size, modifiedNs, chunks.subList(1, chunks.size()));
  }

  private void store() throws AshlarException {
    GroupRow group = placement.foldGroup(journal, filePolicy);
    Message staged =
        metadata.proposeAndWait(
            new JournalLogCommand.StageFold(
                journal.id(), group.policy(), group.id(), chunks.size()));
    ChunkPlace place =
        ((MasterReply.Allocated)
                ChunkLocator.completeReply(staged, calls.view(), calls.tokens().get()))
            .chunks()
            .getFirst();
    chunks.add(write(Policy.parse(group.policy()), place, data.toByteArray()));
    data.reset();
  }

  private CommittedChunk write(Policy mirror, ChunkPlace place, byte[] data)
      throws AshlarException {
    int[] crcs = Checksums.slices(ByteBuffer.wrap(data));
    List<Long> disks = place.blocks().stream().map(BlockPlace::disk).toList();
    var writes =
        IntStream.range(0, disks.size())
            .filter(i -> place.blocks().get(i).reachable())
            .mapToObj(i ->
                calls.send(
                    disks.get(i),
                    new ChunkRequest.WriteBlock(
                        new BlockKey(place.chunk(), place.version(), i),
                        disks.get(i),
                        place.group(),
                        place.token(),
                        0,
                        0,
                        0,
                        crcs,
                        true),
                    data,
                    ChunkReply.Sealed.class))
            .toList();
    long sealed = 0;
    for (Answer<?> answer : calls.gather(writes, done -> done.size() >= mirror.minimumBlocks())) {
      sealed |= 1L << disks.indexOf(answer.disk());
    }
    if (Long.bitCount(sealed) < mirror.minimumBlocks()) {
      throw new AshlarException(ErrorCode.UNAVAILABLE, "too few disks accepted a copy of its data");
    }
    int[] roots = new int[mirror.width()];
    Arrays.fill(roots, Checksums.root(crcs, crcs.length, data.length));
    return new CommittedChunk(
        place.index(),
        place.chunk(),
        place.version(),
        data.length,
        place.group(),
        place.groupEpoch(),
        sealed,
        0,
        roots);
  }
}
