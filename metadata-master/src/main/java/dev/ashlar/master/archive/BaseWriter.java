package dev.ashlar.master.archive;

import dev.ashlar.master.backup.BackupFile;
import dev.ashlar.master.backup.BackupPages;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.archive.ArchiveFile;
import dev.ashlar.protocol.internal.archive.ArchiveFrame;
import dev.ashlar.protocol.message.RecoveryReply.BackupPage;
import java.io.ByteArrayOutputStream;
import java.time.Duration;

/** Writes a base from one read transaction, so that writers never wait. */
record BaseWriter(ArchiveContext context, LogArchiver log) {
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  /**
   * Each file goes to the disks with the most space, so a base fits into a full cluster's reserve.
   */
  private static final int FILE_BYTES = 7 << 19;

  void write() throws AshlarException {
    FileSeries files = new FileSeries(context, log.timeline, log.chain, TIMEOUT);
    try (ReadTxn txn = context.metadata.store().read()) {
      long index = txn.applied().index();
      ByteArrayOutputStream frames = new ByteArrayOutputStream();
      for (BackupPage page = BackupPages.first(txn); ; page = BackupPages.next(txn, page)) {
        frames.writeBytes(ArchiveFrame.encode(BackupFile.withoutKeys(page)));
        if (page.last() || frames.size() >= FILE_BYTES) {
          var _ = files.append(frames.toByteArray(), ArchiveFile.Kind.BASE, index, 0);
          files.closeFile();
          frames.reset();
        }
        if (page.last()) {
          var _ = files.append(new byte[0], ArchiveFile.Kind.END, index, 0);
          return;
        }
        context.requireOpen();
      }
    }
  }
}
