package dev.ashlar.master.state.log;

import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The leader's commands on fsync journals. The fold commands fail with CONFLICT once the journal
 * has ended.
 */
public sealed interface JournalLogCommand extends LogCommand.Journal {
  /** Stages a chunk for the journal's data, replacing that of an earlier attempt. */
  @Tag(2100)
  record StageFold(long journal, String policy, long group, int slot)
      implements JournalLogCommand {}

  /** Ends a fenced journal and publishes its records; {@code content} is null if there are none. */
  @Tag(2101)
  record FinishFold(long journal, @Nullable FoldedContent content) implements JournalLogCommand {}

  /**
   * The effect of all records. Later edits win.
   *
   * @param moreChunks the chunks after the first, which only a journal on SSDs needs
   */
  record FoldedContent(
      CommittedChunk chunk,
      List<ExtentCommand.Edit> edits,
      long size,
      long modifiedNs,
      List<CommittedChunk> moreChunks) {
    public List<CommittedChunk> chunks() {
      return Stream.concat(Stream.of(chunk), moreChunks.stream()).toList();
    }
  }

  /**
   * Forgets an ended journal. Block reports remove its records from disks that were unavailable.
   */
  @Tag(2102)
  record ForgetJournal(long journal) implements JournalLogCommand {}
}
