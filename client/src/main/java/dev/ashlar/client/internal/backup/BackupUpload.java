package dev.ashlar.client.internal.backup;

import dev.ashlar.client.internal.file.MutableFile;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.stripe.StagingFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.message.RecoveryRequest;
import java.io.OutputStream;
import java.nio.ByteBuffer;

/** Writes a metadata backup into a file without a name, which the masters then keep. */
public final class BackupUpload extends OutputStream {
  /** Bounds the edits of one commit, and the data that a lost disk makes this writer send again. */
  private static final long COMMIT_BYTES = 1L << 30;

  private final ClientServices services;
  private final MutableFile file;

  public BackupUpload(ClientServices services) throws AshlarException {
    this.services = services;
    StagingFile staged = StagingFile.create(services, 0, 0600, "", false);
    file = new MutableFile(services, "the metadata backup", staged, staged.attr());
  }

  @Override
  public void write(int b) throws AshlarException {
    write(new byte[] {(byte) b}, 0, 1);
  }

  @Override
  public void write(byte[] bytes, int offset, int length) throws AshlarException {
    var _ = file.append(ByteBuffer.wrap(bytes, offset, length));
    if (file.size() - file.attr().size() >= COMMIT_BYTES) {
      var _ = file.fsync();
    }
  }

  public void keep(long backup, RecoveryReply.BackupInfo info) throws AshlarException {
    services.masters().confirm(new RecoveryRequest.KeepBackup(backup, file.fsync().inode(), info));
  }

  /** Discards the file unless it was stored as a backup. */
  @Override
  public void close() {
    file.close();
  }
}
