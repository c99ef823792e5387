package dev.ashlar.master.journal;

import dev.ashlar.master.journal.DiskCalls.Answer;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.state.content.Journals.JournalRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.message.ChunkReply.BlockData;
import dev.ashlar.protocol.message.ChunkReply.JournalEnd;
import dev.ashlar.protocol.message.ChunkReply.JournalEnd.LogCondition;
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
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Fences a journal and reads its records. The writer acknowledges a record only when every replica
 * has it, so one fenced replica stops the writer. But a restart of its disk may have cost a replica
 * its last records. The records that were read are known to be complete in three cases:
 *
 * <ul>
 *   <li>An intact replica, whose disk has not restarted, has no more.
 *   <li>Two replicas whose recoveries found nothing have no more.
 *   <li>All replicas have answered, and none has more. Those on lost disks may be missing if the
 *       recovery of another found nothing. Otherwise they are awaited, since a lost disk can
 *       return.
 * </ul>
 */
final class JournalReader {
  /** Reads in flight. */
  private static final int WINDOW = 32;

  /** The length of one read, in whole slices. Only records on SSDs need several. */
  private static final int PIECE_BYTES = JournalFormat.MAX_RECORD_BYTES;

  /**
   * The readable records, from the first on.
   *
   * @param loss why acknowledged records may be missing; empty if none is
   */
  record Prefix(int records, String loss) {}

  /** Receives the records in order, so that a large journal is never in memory as a whole. */
  interface Sink {
    void accept(JournalFormat.Entry entry) throws AshlarException;
  }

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
        JournalReader::areTrusted);
  }

  /** Whether these replicas have every acknowledged record, whatever the others have. */
  private static boolean areTrusted(List<Answer<JournalEnd>> ends) {
    return ends.stream().anyMatch(end -> end.reply().intact())
        || ends.stream().filter(end -> end.reply().log() == LogCondition.CLEAN).count() >= 2;
  }

  Prefix read(List<Answer<JournalEnd>> ends, Sink sink) throws AshlarException {
    int last = ends.stream().mapToInt(end -> end.reply().lastRecord()).max().orElse(0);
    int records = readUpTo(last, ends, sink);
    // The writer has one record in flight, which was not acknowledged if trusted replicas lack it.
    if (records >= last - 1
        && areTrusted(ends.stream().filter(end -> end.reply().lastRecord() <= records).toList())) {
      return new Prefix(records, "");
    }
    return new Prefix(
        records,
        records < last
            ? "record " + (records + 1) + " of " + last + " is unreadable"
            : doubt(ends));
  }

  /** Why the replicas that did not answer may have had more records; empty if they did not. */
  private String doubt(List<Answer<JournalEnd>> ends) {
    long[] silent =
        Arrays.stream(journal.disks())
            .filter(disk -> ends.stream().noneMatch(end -> end.disk() == disk))
            .toArray();
    if (ends.isEmpty()) {
      return "no replica is available";
    }
    boolean givenUp =
        Arrays.stream(silent).allMatch(disk -> calls.view().disk(disk).health() == Health.LOST)
            && ends.stream().anyMatch(end -> end.reply().log() == LogCondition.CLEAN);
    if (silent.length == 0 || givenUp) {
      return "";
    }
    return "%d of %d replicas do not answer, and the others cannot prove that %s"
        .formatted(
            silent.length,
            journal.disks().length,
            ends.stream().allMatch(end -> end.reply().lastRecord() == 0)
                ? "the journal is empty"
                : "they have the last record");
  }

  private int readUpTo(int last, List<Answer<JournalEnd>> ends, Sink sink) throws AshlarException {
    List<Answer<JournalEnd>> sources = new ArrayList<>(ends);
    int records = 0;
    long bytes = 0;
    int ranges = 0;
    for (int failures = 0; records < last && failures < sources.size(); ) {
      long disk = sources.getFirst().disk();
      var heads =
          IntStream.rangeClosed(records + 1, Math.min(records + WINDOW, last))
              .mapToObj(record -> read(disk, record, 0))
              .toList();
      var _ = calls.gather(heads, _ -> false);
      for (var head : heads) {
        byte[] record = complete(disk, records + 1, head.getNow(Optional.empty()));
        if (record == null) {
          failures++;
          Collections.rotate(sources, 1);
          break;
        }
        JournalFormat.Entry entry = decode(record);
        bytes += record.length;
        ranges += entry == null ? 0 : entry.writes().size();
        if (entry == null
            || bytes > JournalFormat.maxBytes(journal.ssd())
            || ranges > JournalFormat.MAX_RANGES) {
          return records; // only a faulty writer produces this
        }
        sink.accept(entry);
        records++;
        failures = 0;
      }
    }
    return records;
  }

  private CompletableFuture<Optional<Answer<BlockData>>> read(long disk, int record, int offset) {
    BlockKey block = JournalFormat.block(journal.id(), record);
    return calls.send(
        disk,
        new ChunkRequest.ReadBlock(block, disk, token, offset, PIECE_BYTES),
        null,
        BlockData.class);
  }

  /**
   * Reads the rest of a record after its first piece. Returns null if any is missing or corrupt.
   */
  private byte @Nullable [] complete(long disk, int record, Optional<Answer<BlockData>> head)
      throws AshlarException {
    long length = head.map(read -> read.reply().blockLength()).orElse(0L);
    if (length < 1 || length > JournalFormat.MAX_SSD_RECORD_BYTES) {
      return null;
    }
    var rest =
        IntStream.range(1, Math.ceilDiv((int) length, PIECE_BYTES))
            .mapToObj(piece -> read(disk, record, piece * PIECE_BYTES))
            .toList();
    List<Answer<BlockData>> pieces = new ArrayList<>(List.of(head.orElseThrow()));
    pieces.addAll(rest.isEmpty() ? List.of() : calls.gather(rest, _ -> false));
    if (pieces.stream().mapToLong(piece -> piece.payload().length).sum() != length
        || !pieces.stream().allMatch(JournalReader::matchesChecksums)) {
      return null;
    }
    ByteBuffer bytes = ByteBuffer.allocate((int) length);
    pieces.forEach(piece -> bytes.put(piece.payload()));
    return bytes.array();
  }

  private static boolean matchesChecksums(Answer<BlockData> read) {
    return Arrays.equals(read.reply().crcs(), Checksums.slices(ByteBuffer.wrap(read.payload())));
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
