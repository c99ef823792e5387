package dev.ashlar.hadoop;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenFile;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.PosixOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.message.Attr;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.hadoop.HadoopIllegalArgumentException;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.io.MultipleIOException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Implements Hadoop's create, append, truncate and concat, one writer per file. Thread-safe. */
final class Content implements Closeable {
  private static final Logger LOG = LoggerFactory.getLogger(Content.class);

  /** The attempts to create a file while other clients are creating it too. */
  private static final int MAX_ATTEMPTS = 20;

  private static final Duration LEASE_WAIT = Duration.ofSeconds(2);

  private static final Duration GRACE = Duration.ofMinutes(15);

  private final AshlarFileSystem fs;
  private final PosixFileSystem holds;
  private final Names names;

  /** The inodes that this client is writing. Leases exclude only other clients. */
  private final Set<Long> writing = ConcurrentHashMap.newKeySet();

  private final Map<Long, ClusterOutputStream> streams = new ConcurrentHashMap<>();

  Content(AshlarFileSystem fs, Names names) {
    this.fs = fs;
    this.holds = new PosixFileSystem(fs, PosixOptions.DEFAULT.withGrace(GRACE));
    this.names = names;
  }

  /** An overwritten file is deleted first, as in HDFS: its readers go on, and its writer fails. */
  ClusterOutputStream create(Path path, long parent, int mode, boolean overwrite)
      throws IOException {
    for (int attempt = 1; ; attempt++) {
      try {
        FileHandle file = fs.create(parent, path.getName(), mode, true, "");
        writing.add(file.inode());
        return stream(path, file);
      } catch (AshlarException e) {
        if (e.code() != ErrorCode.EXISTS
            || !overwrite
            || attempt == MAX_ATTEMPTS
            || names.isDirectory(path)) {
          throw e;
        }
        var _ = names.delete(path, false);
      }
    }
  }

  FSDataOutputStream append(Path path, FileSystem.Statistics statistics) throws IOException {
    FileHandle file = open(path);
    return new FSDataOutputStream(stream(path, file), statistics, file.size());
  }

  /** Holds the file while it is written, which gives its lease the grace period of a mount. */
  private @Nullable OpenFile hold(long inode) {
    OpenFile held = null;
    try {
      held = holds.open(inode, OpenMode.READ);
      held.retain();
    } catch (AshlarException e) {
      // The lease works without a hold, as for a file that this user cannot read.
      LOG.debug("File {} gets no grace period: {}", inode, e.getMessage());
    }
    return held;
  }

  private ClusterOutputStream stream(Path path, FileHandle file) {
    long inode = file.inode();
    OpenFile held = hold(inode);
    ClusterOutputStream stream =
        new ClusterOutputStream(
            path,
            fs,
            file,
            () -> {
              if (held != null) {
                held.closeInBackground();
              }
              streams.remove(inode);
              writing.remove(inode);
            });
    streams.put(inode, stream);
    return stream;
  }

  private FileHandle open(Path path) throws IOException {
    long inode = names.changeableFile(path).inode();
    if (!writing.add(inode)) {
      throw new IOException(path + " is already open for writing: close that stream first");
    }
    try {
      return awaitLease(inode);
    } catch (AshlarException e) {
      writing.remove(inode);
      throw e;
    }
  }

  /** A mount releases its lease only after close(2) has returned. */
  private FileHandle awaitLease(long inode) throws AshlarException {
    return new Retry(RealWorld.INSTANCE, LEASE_WAIT, e -> e.code() == ErrorCode.LEASE_LOST)
        .call(() -> fs.open(inode, OpenMode.WRITE));
  }

  void recoverLease(Path path) throws IOException {
    long inode = names.changeableFile(path).inode();
    ClusterOutputStream own = streams.get(inode);
    if (own != null) {
      own.abort();
    }
    fs.internal().breakLease(inode);
  }

  void truncate(Path path, long size) throws IOException {
    FileHandle file = open(path);
    try (file) {
      if (size < 0 || size > file.size()) {
        throw new HadoopIllegalArgumentException(
            "Cannot truncate " + path + " to " + size + " bytes: it has " + file.size());
      }
      var _ = fs.truncate(file, size);
    } finally {
      writing.remove(file.inode());
    }
  }

  /** Clones the sources to the end of the target, and then deletes them. */
  void concat(Path target, List<Path> sources) throws IOException {
    List<FileHandle> files = new ArrayList<>();
    List<Attr> cloned = new ArrayList<>();
    try {
      if (sources.isEmpty()) {
        throw new HadoopIllegalArgumentException("There are no files to append to " + target);
      }
      files.add(open(target));
      for (Path source : sources) {
        long inode = names.changeableFile(source).inode();
        if (files.stream().anyMatch(file -> file.inode() == inode)) {
          throw new HadoopIllegalArgumentException(source + " is named twice in a concatenation");
        }
        files.add(open(source));
        cloned.add(fs.getattr(files.getLast().inode()));
      }
      cloneAll(files.getFirst(), files.subList(1, files.size()));
      for (int i = 0; i < sources.size(); i++) {
        names.deleteUnchanged(sources.get(i), cloned.get(i)); // its lease may have ended
      }
    } finally {
      for (FileHandle file : files) {
        fs.abort(file);
        writing.remove(file.inode());
      }
    }
  }

  private void cloneAll(FileHandle target, List<FileHandle> sources) throws AshlarException {
    long size = target.size();
    try {
      for (FileHandle source : sources) {
        if (source.size() > 0) {
          var _ = fs.cloneRange(source.inode(), 0, target, target.size(), source.size());
        }
      }
    } catch (AshlarException e) {
      try {
        var _ = fs.truncate(target, size);
      } catch (AshlarException second) {
        e.addSuppressed(second);
      }
      throw e;
    }
    fs.release(target);
  }

  /** Closes the streams that are still open, as HDFS does. */
  @Override
  public void close() throws IOException {
    List<IOException> failures = new ArrayList<>();
    for (ClusterOutputStream stream : streams.values()) {
      try {
        stream.close();
      } catch (IOException e) {
        failures.add(e);
      }
    }
    try (holds) {
      if (!failures.isEmpty()) {
        throw MultipleIOException.createIOException(failures);
      }
    }
  }
}
