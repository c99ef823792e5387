package dev.ashlar.protocol.internal.archive;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.message.RecoveryReply.BackupInfo;
import dev.ashlar.protocol.message.RecoveryReply.BackupPage;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;

/** Reads a base and the log that follows it, each frame from any copy that has it intact. */
public final class ArchiveReader {
  private static final Set<ErrorCode> FAULTS_OF_ONE_FILE =
      Set.of(ErrorCode.NOT_FOUND, ErrorCode.CORRUPT);

  private final ArchiveDisks disks;
  private final ArchiveCatalog catalog;

  /** These are tried last, because each attempt may take as long as its timeout. */
  private final Set<Long> failedDisks = new HashSet<>();

  /** Receives all pages, and then batches that may repeat entries. */
  public interface Sink {
    void page(ArchiveFrame<BackupPage> page) throws IOException;

    void batch(ArchiveFrame<LogBatch> batch) throws IOException;
  }

  /**
   * @param hasGap whether the log goes on after entries that no disk has
   */
  public record Result(BackupInfo end, boolean hasGap) {}

  public ArchiveReader(ArchiveDisks disks, ArchiveCatalog catalog) {
    this.disks = disks;
    this.catalog = catalog;
  }

  /** Fails with DATA_LOST if the base cannot be read. The log is read as far as it can be. */
  public Result read(ArchiveCatalog.Base base, Sink sink) throws IOException {
    BackupInfo end = readBase(base, sink);
    List<ArchiveFile> logs = catalog.logs(base.end().chain());
    boolean damaged = false;
    for (ArchiveFile file : logs) {
      if (file.index() > end.index()) {
        return new Result(end, true);
      }
      Frames<LogBatch> frames = frames(file, LogBatch.class);
      for (ArchiveFrame<LogBatch> batch : frames.intact) {
        if (batch.value().end().index() > end.index()) {
          sink.batch(batch);
          end = batch.value().end();
          damaged = false; // this file has repeated what an earlier one has lost
        }
      }
      damaged |= frames.endsInDamage;
    }
    return new Result(end, damaged);
  }

  private BackupInfo readBase(ArchiveCatalog.Base base, Sink sink) throws IOException {
    long next = 0;
    for (ArchiveCatalog.Piece piece : base.pieces()) {
      for (ArchiveFrame<BackupPage> page : frames(piece.file(), BackupPage.class).intact) {
        if (page.value().page() == next) {
          sink.page(page);
          next++;
          if (page.value().last()) {
            return page.value().info();
          }
        }
      }
    }
    throw new AshlarException(
        ErrorCode.DATA_LOST, "no disk has an intact copy of page " + next + " of its base");
  }

  /** The last state in the newest files of a chain's log, which {@link #read} may not reach. */
  public Optional<BackupInfo> newest(long chain) throws AshlarException {
    BackupInfo newest = null;
    for (ArchiveFile file : catalog.logs(chain).reversed()) {
      for (ArchiveFrame<LogBatch> batch : frames(file, LogBatch.class).intact) {
        newest =
            newest == null || batch.value().end().index() > newest.index()
                ? batch.value().end()
                : newest;
      }
      if (newest != null && file.index() < catalog.logs(chain).getLast().index()) {
        break; // a later leader may have begun the last file again, so all such files were read
      }
    }
    return Optional.ofNullable(newest);
  }

  /** Whether one copy of a piece can be read, and matches its checksums. */
  public boolean isIntact(long disk, ArchiveCatalog.Piece piece) throws AshlarException {
    byte[] copy = readCopy(disk, piece.file());
    int offset = 0;
    for (int length = 1; length > 0 && offset < piece.bytes(); offset += length) {
      length = ArchiveFrame.lengthAt(copy, offset);
    }
    return offset >= piece.bytes();
  }

  /**
   * The frames of a file, up to the first that no copy has intact.
   *
   * @param endsInDamage whether further frames follow that one, so that it is not merely torn
   */
  private record Frames<T extends Record>(List<ArchiveFrame<T>> intact, boolean endsInDamage) {}

  private static boolean hasFrameAfter(byte[] copy, int offset) {
    return IntStream.range(offset + 1, copy.length)
        .anyMatch(at -> ArchiveFrame.lengthAt(copy, at) > 0);
  }

  private <T extends Record> Frames<T> frames(ArchiveFile file, Class<T> type)
      throws AshlarException {
    Map<Long, Long> lengths = catalog.copies(file);
    List<Long> order =
        lengths.keySet().stream()
            .sorted(
                Comparator.comparing((Long disk) -> failedDisks.contains(disk))
                    .thenComparingLong(disk -> -lengths.getOrDefault(disk, 0L)))
            .toList();
    Map<Long, byte[]> copies = new HashMap<>();
    List<ArchiveFrame<T>> frames = new ArrayList<>();
    for (int offset = 0; ; offset += frames.getLast().bytes().length) {
      byte[] frame = null;
      for (long disk : order) {
        if (frame == null && offset < lengths.getOrDefault(disk, 0L)) {
          byte[] copy =
              copies.containsKey(disk)
                  ? Objects.requireNonNull(copies.get(disk))
                  : readCopy(disk, file);
          copies.put(disk, copy);
          int length = ArchiveFrame.lengthAt(copy, offset);
          frame = length == 0 ? null : Arrays.copyOfRange(copy, offset, offset + length);
        }
      }
      if (frame == null) {
        int end = offset;
        return new Frames<>(
            frames, copies.values().stream().anyMatch(copy -> hasFrameAfter(copy, end)));
      }
      try {
        frames.add(ArchiveFrame.decode(type, frame));
      } catch (DecodeException e) {
        throw new AshlarException(
            ErrorCode.UNSUPPORTED_VERSION,
            "Cannot decode the archive of the metadata ("
                + e.getMessage()
                + "): use the release that wrote it, or a newer one",
            e);
      }
    }
  }

  /** Returns no bytes if the disk fails. */
  private byte[] readCopy(long disk, ArchiveFile file) throws AshlarException {
    try {
      return disks.read(disk, file);
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.PERMISSION || Thread.currentThread().isInterrupted()) {
        throw e;
      }
      if (!FAULTS_OF_ONE_FILE.contains(e.code())) {
        failedDisks.add(disk);
      }
      return new byte[0];
    }
  }
}
