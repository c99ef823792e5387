package dev.ashlar.master.state.table;

import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/**
 * The errors of a disk since it was added or cleared.
 *
 * @param checksum the blocks and journal records that it returned wrong, or had lost without an
 *     error
 * @param lastRepairMs the count is in {@link DiskLedgerRow.Repairs}
 * @param episodes the latest ones, newest first
 * @param counted the totals of the last processes that had errors, newest first
 * @param clearedMs 0 if it was never cleared
 * @param clearedErrors the part of {@link DiskLedgerRow#errors} from before that time
 */
public record DiskErrorRow(
    Count read,
    Count write,
    Count checksum,
    long lastRepairMs,
    List<Episode> episodes,
    List<Totals> counted,
    long clearedMs,
    long clearedErrors) {
  public static final Duration EPISODE = Duration.ofHours(1);
  private static final int MAX_EPISODES = 32;
  private static final int MAX_PROCESSES = 4;
  private static final DiskErrorRow EMPTY =
      new DiskErrorRow(Count.NONE, Count.NONE, Count.NONE, 0, List.of(), List.of(), 0, 0);

  /**
   * @param lastMs 0 if there was none
   */
  public record Count(long errors, long lastMs) {
    static final Count NONE = new Count(0, 0);

    Count plus(long added, long nowMs) {
      return added == 0 ? this : new Count(errors + added, nowMs);
    }
  }

  /**
   * An error, and all others of the next hour. A loose cable causes many errors, but one episode.
   */
  public record Episode(long startMs, long damagedBlocks) {}

  /** The errors of a disk that a server process has seen since its start. */
  public record Totals(
      long disk, long process, long readErrors, long writeErrors, long journalErrors) {
    public static Totals none(long disk, long process) {
      return new Totals(disk, process, 0, 0, 0);
    }
  }

  /** The stored row, or an empty one. */
  public static DiskErrorRow of(Tables tables, long disk) {
    return tables.getOrDefault(DiskErrorRow.class, Keys.Table.DISK_ERRORS.key(disk), EMPTY);
  }

  /** Whether these totals have errors that were not counted. */
  public boolean lacks(Totals totals) {
    return !with(totals, 0).equals(this);
  }

  /** Adds what is new in these totals. */
  public DiskErrorRow with(Totals totals, long nowMs) {
    Totals before =
        counted.stream()
            .filter(each -> each.process == totals.process)
            .findAny()
            .orElse(Totals.none(totals.disk, totals.process));
    long reads = Math.max(0, totals.readErrors - before.readErrors);
    long writes = Math.max(0, totals.writeErrors - before.writeErrors);
    long records = Math.max(0, totals.journalErrors - before.journalErrors);
    if (reads + writes + records == 0) {
      return this;
    }
    Totals after =
        new Totals(
            totals.disk,
            totals.process,
            before.readErrors + reads,
            before.writeErrors + writes,
            before.journalErrors + records);
    return new DiskErrorRow(
        read.plus(reads, nowMs),
        write.plus(writes, nowMs),
        checksum.plus(records, nowMs),
        lastRepairMs,
        episodesWith(records, nowMs),
        Stream.concat(Stream.of(after), counted.stream().filter(each -> !each.equals(before)))
            .limit(MAX_PROCESSES)
            .toList(),
        clearedMs,
        clearedErrors);
  }

  /** Adds damaged blocks. The server counts the read errors of the unreadable ones. */
  public DiskErrorRow withDamage(long wrong, long unreadable, long nowMs) {
    return new DiskErrorRow(
        read,
        write,
        checksum.plus(wrong, nowMs),
        nowMs,
        episodesWith(wrong + unreadable, nowMs),
        counted,
        clearedMs,
        clearedErrors);
  }

  private List<Episode> episodesWith(long damaged, long nowMs) {
    boolean continues =
        !episodes.isEmpty() && Math.abs(nowMs - episodes.getFirst().startMs) < EPISODE.toMillis();
    Episode open = continues ? episodes.getFirst() : new Episode(nowMs, 0);
    return Stream.concat(
            Stream.of(new Episode(open.startMs, open.damagedBlocks + damaged)),
            episodes.stream().skip(continues ? 1 : 0))
        .limit(MAX_EPISODES)
        .toList();
  }

  /** Keeps the totals, which running servers go on reporting. */
  public DiskErrorRow cleared(long ledgerErrors, long nowMs) {
    return new DiskErrorRow(
        Count.NONE, Count.NONE, Count.NONE, 0, List.of(), counted, nowMs, ledgerErrors);
  }

  /** The time of the last error of any kind, or 0. */
  public long lastMs() {
    return Math.max(Math.max(read.lastMs, write.lastMs), Math.max(checksum.lastMs, lastRepairMs));
  }
}
