package dev.ashlar.master.archive;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.archive.ArchiveCatalog;
import dev.ashlar.protocol.internal.archive.ArchiveFile;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Appends to a series of linked files, which hold a base or the log. It starts the next file on
 * other disks whenever one of them fails. For one thread.
 */
final class FileSeries {
  private static final int MAX_ATTEMPTS = 4;

  private final ArchiveContext context;
  private final long timeline;
  private final long chain;
  private final Duration timeout;

  /** The last file with acknowledged bytes, or the one that the series continues. */
  private long lastId;

  private long lastBytes;
  private @Nullable ArchiveFile open;
  private List<Long> disks = List.of();

  FileSeries(ArchiveContext context, long timeline, long chain, Duration timeout) {
    this.context = context;
    this.timeline = timeline;
    this.chain = chain;
    this.timeout = timeout;
  }

  /** Makes the first file of this series a replacement for another one. */
  void replace(ArchiveFile file) {
    lastId = file.previous();
    lastBytes = file.previousBytes();
  }

  /** Makes the next append start a new file. */
  void closeFile() {
    open = null;
  }

  /**
   * Returns the file once all its copies have the bytes.
   *
   * @param index this and the other fields name the file, if a new one is started
   */
  ArchiveCatalog.Piece append(byte[] bytes, ArchiveFile.Kind kind, long index, long firstCrc)
      throws AshlarException {
    for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      context.requireOpen();
      ArchiveFile file = open != null && context.placement.canContinueOn(disks) ? open : null;
      long offset = file == null ? 0 : lastBytes;
      open = null;
      if (file == null) {
        disks = context.placement.choose();
        file =
            new ArchiveFile(
                kind,
                timeline,
                chain,
                context.nextFileId(),
                context.world.wallMs(),
                index,
                firstCrc,
                lastId,
                lastBytes);
      }
      if (disks.isEmpty()) {
        throw new AshlarException(ErrorCode.UNAVAILABLE, "no disk is in service");
      }
      Map<Long, AshlarException> failures = new TreeMap<>();
      if (context.disks.append(
          disks, context.cluster(), file, offset, bytes, timeout, failures::put)) {
        context.succeeded();
        open = file;
        lastId = file.id();
        lastBytes = offset + bytes.length;
        return new ArchiveCatalog.Piece(file, lastBytes);
      }
      context.failed(failures);
    }
    throw Objects.requireNonNullElseGet(
        context.lastFailure(),
        () -> new AshlarException(ErrorCode.UNAVAILABLE, "the disks keep failing"));
  }
}
