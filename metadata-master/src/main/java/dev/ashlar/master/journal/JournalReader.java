package dev.ashlar.master.journal;

import dev.ashlar.master.journal.DiskCalls.Answer;
import dev.ashlar.master.state.content.Journals.JournalRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkReply.JournalEnd;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.DecodeException;
import dev.ashlar.protocol.message.RecordCodec;
import dev.ashlar.protocol.message.ReplicaRequest;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Fences a journal and reads its records. The writer acknowledges a record only when every replica
 * has it. So one fenced replica stops the writer, and one intact replica has every acknowledged
 * record.
 */
final class JournalReader {
  /** Reads in flight. */
  private static final int WINDOW = 32;

  /**
   * The readable records, from the first on.
   *
   * @param loss why acknowledged records may be missing; empty if none is
   */
  record Prefix(List<JournalFormat.Entry> entries, String loss) {}

  private final DiskCalls calls;
  private final JournalRow journal;
  private final BlockToken token;

  JournalReader(DiskCalls calls, JournalRow journal) {
    this.calls = calls;
    this.journal = journal;
    token = calls.tokenFor(journal.id());
  }

  List<Answer<JournalEnd>> fence() throws AshlarException {
    return calls.gather(
        Arrays.stream(journal.disks())
            .mapToObj(disk ->
                calls.send(
                    disk, new ReplicaRequest.FenceJournal(disk, token), null, JournalEnd.class))
            .toList(),
        JournalReader::anyIntact);
  }

  private static boolean anyIntact(List<Answer<JournalEnd>> ends) {
    return ends.stream().anyMatch(end -> end.reply().intact());
  }

  Prefix read(List<Answer<JournalEnd>> ends) throws AshlarException {
    int last = ends.stream().mapToInt(end -> end.reply().lastRecord()).max().orElse(0);
    List<JournalFormat.Entry> entries = readUpTo(last, ends);
    // Records beyond the end of an intact replica were never acknowledged.
    boolean complete =
        ends.stream()
                .anyMatch(end ->
                    end.reply().intact()
                        && end.reply().lastRecord() <= entries.size()
                        && entries.size() >= last - 1)
            || (ends.size() == journal.disks().length && entries.size() == last);
    if (complete) {
      return new Prefix(entries, "");
    }
    return new Prefix(
        entries,
        entries.size() < last
            ? "record " + (entries.size() + 1) + " of " + last + " is unreadable"
            : "no intact replica is available");
  }

  private List<JournalFormat.Entry> readUpTo(int last, List<Answer<JournalEnd>> ends)
      throws AshlarException {
    List<Answer<JournalEnd>> sources = new ArrayList<>(ends);
    List<JournalFormat.Entry> entries = new ArrayList<>();
    long bytes = 0;
    int ranges = 0;
    for (int failures = 0; entries.size() < last && failures < sources.size(); ) {
      int count = Math.min(WINDOW, last - entries.size());
      List<byte[]> records = readFrom(sources.getFirst().disk(), entries.size() + 1, count);
      for (byte[] record : records) {
        JournalFormat.Entry entry = decode(record);
        bytes += record.length;
        ranges += entry == null ? 0 : entry.writes().size();
        if (entry == null || bytes > JournalFormat.MAX_BYTES || ranges > JournalFormat.MAX_RANGES) {
          return entries; // only a faulty writer produces this
        }
        entries.add(entry);
        failures = 0;
      }
      if (records.size() < count) {
        failures++;
        Collections.rotate(sources, 1);
      }
    }
    return entries;
  }

  /** Consecutive records from one disk, up to the first that is missing or corrupt. */
  private List<byte[]> readFrom(long disk, int first, int count) throws AshlarException {
    var reads =
        IntStream.range(first, first + count)
            .mapToObj(record ->
                calls.send(
                    disk,
                    new ChunkRequest.ReadBlock(
                        JournalFormat.block(journal.id(), record),
                        disk,
                        token,
                        0,
                        JournalFormat.MAX_RECORD_BYTES),
                    null,
                    ChunkReply.BlockData.class))
            .toList();
    var _ = calls.gather(reads, _ -> false);
    return reads.stream()
        .map(read -> read.getNow(Optional.empty()).filter(JournalReader::matchesChecksums))
        .takeWhile(Optional::isPresent)
        .map(read -> read.orElseThrow().payload())
        .toList();
  }

  private static boolean matchesChecksums(Answer<ChunkReply.BlockData> read) {
    return read.payload().length == read.reply().blockLength()
        && Arrays.equals(read.reply().crcs(), Checksums.slices(ByteBuffer.wrap(read.payload())));
  }

  private static JournalFormat.@Nullable Entry decode(byte[] record) {
    try {
      JournalFormat.Entry entry = RecordCodec.decode(JournalFormat.Entry.class, record);
      boolean valid =
          entry.size() > 0
              && !entry.writes().isEmpty()
              && entry.writes().stream()
                  .allMatch(w ->
                      w.bytes().length > 0
                          && w.offset() >= 0
                          && w.offset() <= entry.size() - w.bytes().length);
      return valid ? entry : null;
    } catch (DecodeException e) {
      return null;
    }
  }
}
