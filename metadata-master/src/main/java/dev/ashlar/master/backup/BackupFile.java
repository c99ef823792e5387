package dev.ashlar.master.backup;

import dev.ashlar.linux.AtomicFile;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.internal.archive.ArchiveCopy;
import dev.ashlar.protocol.internal.archive.ArchiveFrame;
import dev.ashlar.protocol.internal.archive.LogBatch;
import dev.ashlar.protocol.internal.job.ProgressMeter;
import dev.ashlar.protocol.message.RecoveryReply.BackupInfo;
import dev.ashlar.protocol.message.RecoveryReply.BackupPage;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongConsumer;

/**
 * A metadata backup on disk: the line {@code ASHLAR METADATA 1}, then for each page its length
 * (u32), its CRC32C (u32) and the {@link BackupPage} record. Pages are numbered and the last one is
 * marked, so a truncated or spliced file is detected. Files of format 2, {@link ArchiveCopy}, are
 * read too.
 */
public final class BackupFile {
  private static final byte[] MAGIC = "ASHLAR METADATA 1\n".getBytes(StandardCharsets.US_ASCII);
  private static final byte[] ARCHIVE_MAGIC =
      ArchiveCopy.FIRST_LINE.getBytes(StandardCharsets.US_ASCII);
  private static final int MAX_PAGE_BYTES = 8 << 20;

  /** Fetches the pages of one backup. */
  @FunctionalInterface
  public interface Pages {
    BackupPage get(long number) throws IOException;

    /** Reports the size of each page's rows once it has arrived. */
    default Pages reporting(LongConsumer bytes) {
      return number -> {
        BackupPage page = get(number);
        bytes.accept(
            page.rows().stream().mapToLong(row -> row.key().length + row.value().length).sum());
        return page;
      };
    }
  }

  private BackupFile() {}

  /**
   * Writes a backup that only its owner can read, since it holds the signing keys. An earlier
   * backup of that name is replaced once the new one is complete and synced.
   */
  public static BackupInfo write(Path file, Pages pages) throws IOException {
    Path target = Files.exists(file) ? file.toRealPath() : file.toAbsolutePath();
    requireReplaceable(target);
    Path directory = target.resolveSibling(".").toRealPath();
    Path partial = Files.createTempFile(directory, ".ashlar-backup-", ".partial");
    partial.toFile().deleteOnExit();
    try {
      BackupInfo info;
      try (OutputStream out = new BufferedOutputStream(Files.newOutputStream(partial))) {
        info = write(out, pages);
      }
      AtomicFile.install(partial, target);
      return info;
    } finally {
      Files.deleteIfExists(partial);
    }
  }

  private static void requireReplaceable(Path file) throws IOException {
    if (!Files.exists(file)) {
      return;
    }
    if (Files.isRegularFile(file)) {
      try (InputStream in = Files.newInputStream(file)) {
        if (Files.size(file) == 0 || hasMagic(in)) {
          return;
        }
      }
    }
    throw new AshlarException(
        ErrorCode.EXISTS, file + " exists and is not a metadata backup: choose another file name");
  }

  /** Writes a backup to a stream, which stays open. */
  public static BackupInfo write(OutputStream stream, Pages pages) throws IOException {
    DataOutputStream out = new DataOutputStream(stream);
    out.write(MAGIC);
    for (long number = 0; ; number++) {
      BackupPage page = pages.get(number);
      byte[] bytes = RecordCodec.encode(page);
      out.writeInt(bytes.length);
      out.writeInt(Checksums.crc(ByteBuffer.wrap(bytes)));
      out.write(bytes);
      if (page.last()) {
        return page.info();
      }
    }
  }

  /** A page without the token signing keys. Restored masters create new ones. */
  public static BackupPage withoutKeys(BackupPage page) {
    return new BackupPage(
        page.info(),
        page.page(),
        page.rows().stream().filter(row -> !Keys.Table.TOKEN_KEYS.has(row.key())).toList(),
        page.last());
  }

  /** Reads and checks the whole file. */
  public static BackupInfo verify(Path file) throws IOException {
    return read(file, _ -> {}, _ -> {});
  }

  /** Receives the parts of a backup. */
  interface Receiver<T> {
    void accept(T part) throws IOException;
  }

  /** Returns the state after the last log entry. */
  static BackupInfo read(Path file, Receiver<BackupPage> each, Receiver<List<LogBatch.Item>> log)
      throws IOException {
    return read(file, each, log, ProgressMeter.unobserved());
  }

  static BackupInfo read(
      Path file,
      Receiver<BackupPage> each,
      Receiver<List<LogBatch.Item>> log,
      ProgressMeter progress)
      throws IOException {
    try (ProgressMeter.Task task = progress.begin("loading the metadata", file.toFile().length());
        DataInputStream in =
            new DataInputStream(
                new BufferedInputStream(counted(Files.newInputStream(file), task)))) {
      byte[] magic = Files.isRegularFile(file) ? in.readNBytes(MAGIC.length) : new byte[0];
      boolean archived = Arrays.equals(magic, ARCHIVE_MAGIC);
      if (!archived && !Arrays.equals(magic, MAGIC)) {
        throw new AshlarException(
            ErrorCode.INVALID,
            file
                + " is not a metadata backup that this version can read: give a file written by 'ashlar metadata backup'");
      }
      BackupPage page = readPage(in, file, 0, archived);
      BackupInfo info = page.info();
      requireKnownLevel(file, info);
      each.accept(page);
      while (!page.last()) {
        page = readPage(in, file, page.page() + 1, archived);
        if (!page.info().equals(info)) {
          throw damaged(file, "page " + page.page() + " belongs to another backup");
        }
        each.accept(page);
      }
      if (archived) {
        info = readLog(in, file, info, log);
      }
      if (in.read() >= 0) {
        throw damaged(file, "bytes follow its last page");
      }
      return info;
    } catch (EOFException e) {
      throw damaged(file, "it is truncated");
    } catch (DecodeException e) {
      throw damaged(file, String.valueOf(e.getMessage()));
    }
  }

  private static InputStream counted(InputStream source, ProgressMeter.Task task) {
    return new FilterInputStream(source) {
      @Override
      public int read(byte[] buffer, int offset, int length) throws IOException {
        int count = super.read(buffer, offset, length);
        task.advance(Math.max(0, count));
        return count;
      }
    };
  }

  private static void requireKnownLevel(Path file, BackupInfo info) throws AshlarException {
    if (info.featureLevel() > FeatureLevel.LATEST) {
      throw new AshlarException(
          ErrorCode.UNSUPPORTED_VERSION,
          file
              + " has feature level "
              + info.featureLevel()
              + ": restore it with a newer version of Ashlar");
    }
  }

  private static BackupInfo readLog(
      DataInputStream in, Path file, BackupInfo base, Receiver<List<LogBatch.Item>> log)
      throws IOException {
    for (BackupInfo reached = base; ; ) {
      LogBatch batch = ArchiveFrame.read(LogBatch.class, in);
      if (batch.entries().isEmpty()) {
        if (!batch.end().equals(reached)) {
          throw damaged(file, "the end of its log is missing");
        }
        return reached;
      }
      requireKnownLevel(file, batch.end());
      log.accept(batch.entries());
      reached = batch.end();
    }
  }

  private static BackupPage readPage(DataInputStream in, Path file, long number, boolean archived)
      throws IOException {
    BackupPage page =
        archived ? ArchiveFrame.read(BackupPage.class, in) : readPlainPage(in, file, number);
    if (page.page() != number) {
      throw damaged(file, "page " + number + " is missing");
    }
    return page;
  }

  private static BackupPage readPlainPage(DataInputStream in, Path file, long number)
      throws IOException {
    int length = in.readInt();
    int crc = in.readInt();
    if (length <= 0 || length > MAX_PAGE_BYTES) {
      throw damaged(file, "page " + number + " has an invalid length");
    }
    byte[] bytes = new byte[length];
    in.readFully(bytes);
    if (Checksums.crc(ByteBuffer.wrap(bytes)) != crc) {
      throw damaged(file, "page " + number + " does not match its checksum");
    }
    return RecordCodec.decode(BackupPage.class, bytes);
  }

  private static boolean hasMagic(InputStream in) throws IOException {
    return Arrays.equals(MAGIC, in.readNBytes(MAGIC.length));
  }

  private static AshlarException damaged(Path file, String reason) {
    return new AshlarException(
        ErrorCode.CORRUPT, "The backup " + file + " is damaged: " + reason + ". Use another copy");
  }
}
