package dev.ashlar.cli.process;

import dev.ashlar.linux.LocalFiles;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.logging.ErrorManager;
import java.util.logging.Handler;
import java.util.logging.LogRecord;
import org.jspecify.annotations.Nullable;

/**
 * A log handler that rotates its file to NAME.1 at a size limit, so that it uses at most twice the
 * limit. If a write fails, for example on a full disk, the line is dropped. Thread-safe.
 */
final class RotatingLogHandler extends Handler {
  private final Path file;
  private final long limitBytes;
  private @Nullable OutputStream out;
  private long bytes;

  RotatingLogHandler(Path file, long limitBytes) throws IOException {
    this.file = file;
    this.limitBytes = limitBytes;
    setFormatter(new LogLineFormatter());
    Path parent = file.toAbsolutePath().getParent();
    if (parent != null) {
      Files.createDirectories(parent);
    }
    LocalFiles.makePrivate(previous());
    out = open();
  }

  private Path previous() {
    return file.resolveSibling(file.getFileName() + ".1");
  }

  private OutputStream open() throws IOException {
    bytes = Files.exists(file) ? Files.size(file) : 0;
    OutputStream opened =
        Files.newOutputStream(file, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    LocalFiles.makePrivate(file); // a log names the files of all users
    return opened;
  }

  @Override
  public synchronized void publish(LogRecord record) {
    if (!isLoggable(record)) {
      return;
    }
    byte[] line = getFormatter().format(record).getBytes(StandardCharsets.UTF_8);
    try {
      OutputStream o = out == null ? open() : out;
      out = o;
      o.write(line);
      bytes += line.length;
      if (bytes >= limitBytes) {
        close();
        Files.move(file, previous(), StandardCopyOption.REPLACE_EXISTING);
      }
    } catch (IOException e) {
      close();
      reportError(null, e, ErrorManager.WRITE_FAILURE);
    }
  }

  @Override
  public void flush() {} // every line is written at once

  @Override
  public synchronized void close() {
    OutputStream o = out;
    out = null;
    if (o != null) {
      try {
        o.close();
      } catch (IOException e) {
        reportError(null, e, ErrorManager.CLOSE_FAILURE);
      }
    }
  }
}
