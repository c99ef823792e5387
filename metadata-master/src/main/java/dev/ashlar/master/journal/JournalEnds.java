package dev.ashlar.master.journal;

import dev.ashlar.master.journal.DiskCalls.Answer;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.state.lease.Journals.JournalRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkReply.JournalEnd;
import dev.ashlar.protocol.message.ChunkReply.JournalEnd.LogCondition;
import dev.ashlar.protocol.message.ReplicaRequest;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;

/**
 * The answers of a journal's replicas to a fence. The writer acknowledges a record only when every
 * replica has it, so one fenced replica stops the writer. But a restart of its disk may have cost a
 * replica its last records. The records that were read are known to be complete in three cases:
 *
 * <ul>
 *   <li>An intact replica, whose disk has not restarted, has no more.
 *   <li>Two replicas whose recoveries found nothing have no more.
 *   <li>All replicas have answered, and none has more. Those on lost disks may be missing if the
 *       recovery of another found nothing. Otherwise they are awaited, since a lost disk can
 *       return.
 * </ul>
 */
record JournalEnds(ClusterView view, JournalRow journal, List<Answer<JournalEnd>> ends) {

  /**
   * The readable records, from the first on.
   *
   * @param loss why acknowledged records may be missing; empty if none is
   */
  record Prefix(int records, String loss) {}

  static JournalEnds fence(DiskCalls calls, JournalRow journal) throws AshlarException {
    BlockToken token = calls.tokenFor(journal.id());
    var fences =
        Arrays.stream(journal.disks())
            .mapToObj(disk ->
                calls.send(
                    disk, new ReplicaRequest.FenceJournal(disk, token), null, JournalEnd.class))
            .map(fence -> fence.thenApply(end -> end.map(JournalEnds::checked)))
            .toList();
    return new JournalEnds(calls.view(), journal, calls.gather(fences, JournalEnds::areTrusted));
  }

  /** A replica whose log reads as damaged is never intact, whatever its server says. */
  private static Answer<JournalEnd> checked(Answer<JournalEnd> end) {
    return end.reply().log() == LogCondition.DAMAGED
        ? new Answer<>(end.disk(), new JournalEnd(end.reply().lastRecord(), false))
        : end;
  }

  /** The replicas that have answered. */
  List<BlockPlace> replicas() {
    return ends.stream()
        .map(end -> new BlockPlace(view.disk(end.disk()).address(), end.disk(), false))
        .filter(BlockPlace::reachable)
        .toList();
  }

  /** The highest record that any of them has. */
  int last() {
    return ends.stream().mapToInt(end -> end.reply().lastRecord()).max().orElse(0);
  }

  /** Whether these replicas have every acknowledged record, whatever the others have. */
  private static boolean areTrusted(List<Answer<JournalEnd>> ends) {
    return ends.stream().anyMatch(end -> end.reply().intact())
        || ends.stream().filter(end -> end.reply().log() == LogCondition.CLEAN).count() >= 2;
  }

  /** Judges a fold that can read only so many records. */
  Prefix prefix(int records) {
    int last = last();
    // The writer has one record in flight, which was not acknowledged if trusted replicas lack it.
    if (records >= last - 1
        && areTrusted(ends.stream().filter(end -> end.reply().lastRecord() <= records).toList())) {
      return new Prefix(records, "");
    }
    return new Prefix(
        records,
        records < last ? "record " + (records + 1) + " of " + last + " is unreadable" : doubt());
  }

  /** Why the replicas that did not answer may have had more records; empty if they did not. */
  private String doubt() {
    long[] silent =
        Arrays.stream(journal.disks())
            .filter(disk -> ends.stream().noneMatch(end -> end.disk() == disk))
            .toArray();
    if (ends.isEmpty()) {
      return "no replica is available";
    }
    boolean givenUp =
        Arrays.stream(silent).allMatch(disk -> view.disk(disk).health() == Health.LOST)
            && ends.stream().anyMatch(end -> end.reply().log() == LogCondition.CLEAN);
    if (silent.length == 0 || givenUp) {
      return "";
    }
    return "there is no answer from disk %s, and the others cannot prove that %s"
        .formatted(
            Arrays.stream(silent).mapToObj(DiskName::id).collect(Collectors.joining(" and ")),
            ends.stream().allMatch(end -> end.reply().lastRecord() == 0)
                ? "the journal is empty"
                : "they have the last record");
  }
}
