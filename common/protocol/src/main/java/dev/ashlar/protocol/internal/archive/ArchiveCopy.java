package dev.ashlar.protocol.internal.archive;

import dev.ashlar.protocol.message.RecoveryReply.BackupPage;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * A backup file of format 2, which is a copy of the archive: the line {@code ASHLAR METADATA 2},
 * the frames of a base, those of its log, and a batch without entries.
 */
public record ArchiveCopy(OutputStream out) implements ArchiveReader.Sink {
  public static final String FIRST_LINE = "ASHLAR METADATA 2\n";

  /** Writes the file to a stream, which stays open. */
  public static ArchiveReader.Result write(
      ArchiveReader reader, ArchiveCatalog.Base base, OutputStream out) throws IOException {
    out.write(FIRST_LINE.getBytes(StandardCharsets.US_ASCII));
    ArchiveReader.Result result = reader.read(base, new ArchiveCopy(out));
    out.write(ArchiveFrame.encode(new LogBatch(result.end(), List.of())));
    return result;
  }

  @Override
  public void page(ArchiveFrame<BackupPage> page) throws IOException {
    out.write(page.bytes());
  }

  @Override
  public void batch(ArchiveFrame<LogBatch> batch) throws IOException {
    out.write(batch.bytes());
  }
}
