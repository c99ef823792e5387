package dev.ashlar.client.nio;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.BucketView;
import dev.ashlar.client.Snapshots;
import dev.ashlar.client.internal.session.DirectoryCursor;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.ClosedDirectoryStreamException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.ProviderMismatchException;
import java.nio.file.SecureDirectoryStream;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.FileAttributeView;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Lists a directory page by page. Its other operations start at the directory's inode, so they are
 * not misled if a name above it is moved or replaced by a link.
 */
final class ClusterDirectoryStream implements SecureDirectoryStream<Path> {
  private final ClusterPath directory;
  private final long inode;
  private final Filter<? super Path> filter;
  private final Iterator<MasterReply.Entry> entries;
  private final Snapshots.Watch watch;
  private boolean started;
  private volatile boolean closed;

  private ClusterDirectoryStream(ClusterPath directory, long inode, Filter<? super Path> filter)
      throws IOException {
    this.directory = directory;
    this.inode = inode;
    this.filter = Objects.requireNonNull(filter);
    AshlarFileSystem fs = directory.connection().client();
    watch = directory.call(() -> fs.snapshots().watch(inode));
    BucketView view = new BucketView(fs);
    this.entries =
        new DirectoryCursor(after ->
            watch.confirmed(
                view.page(inode, after, from -> fs.readdir(inode, from, DirectoryCursor.PAGE))))
            .unchecked();
  }

  static ClusterDirectoryStream open(ClusterPath directory, long inode, Filter<? super Path> filter)
      throws IOException {
    return directory.connection().track(new ClusterDirectoryStream(directory, inode, filter));
  }

  @Override
  public synchronized Iterator<Path> iterator() {
    if (started || closed) {
      throw new IllegalStateException("The directory stream is closed or already in use");
    }
    started = true;
    return Stream.generate(this::next)
        .takeWhile(Optional::isPresent)
        .map(Optional::orElseThrow)
        .iterator();
  }

  private Optional<Path> next() {
    try {
      while (!closed && Uninterruptible.repeatable(this::hasNext)) {
        Path path = directory.resolve(entries.next().name());
        if (filter.accept(path)) {
          return Optional.of(path);
        }
      }
      return Optional.empty();
    } catch (AshlarException e) {
      throw new DirectoryIteratorException(Errors.translate(directory, e));
    } catch (IOException e) {
      throw new DirectoryIteratorException(e);
    }
  }

  private boolean hasNext() throws IOException {
    try {
      return entries.hasNext();
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
  }

  private ClusterPath below(Path path) {
    ClusterPath own = ClusterPath.from(path);
    if (own.getFileSystem() != directory.getFileSystem()) {
      throw new ProviderMismatchException(path + " is not a path of " + directory.getFileSystem());
    }
    return own.startingAt(this::openInode);
  }

  private long openInode() throws AshlarException {
    if (closed) {
      throw new ClosedDirectoryStreamException();
    }
    watch.confirm();
    return inode;
  }

  @Override
  public SecureDirectoryStream<Path> newDirectoryStream(Path path, LinkOption... options)
      throws IOException {
    long child = Lookup.directory(below(path), Links.follows(options));
    return open(directory.resolve(path), child, _ -> true);
  }

  @Override
  public SeekableByteChannel newByteChannel(
      Path path, Set<? extends OpenOption> options, FileAttribute<?>... attrs) throws IOException {
    return directory.getFileSystem().provider().newByteChannel(below(path), options, attrs);
  }

  @Override
  public void deleteFile(Path path) throws IOException {
    Namespace.delete(below(path), Lookup.changeableEntry(below(path)), false);
  }

  @Override
  public void deleteDirectory(Path path) throws IOException {
    Namespace.delete(below(path), Lookup.changeableEntry(below(path)), true);
  }

  @Override
  public void move(Path source, SecureDirectoryStream<Path> targetDirectory, Path target)
      throws IOException {
    if (!(Objects.requireNonNull(targetDirectory) instanceof ClusterDirectoryStream other)) {
      throw new ProviderMismatchException("The target directory is not in an Ashlar cluster");
    }
    Namespace.move(below(source), other.below(target), List.of(StandardCopyOption.ATOMIC_MOVE));
  }

  @Override
  public <V extends FileAttributeView> @Nullable V getFileAttributeView(Class<V> type) {
    return getFileAttributeView(directory.getFileSystem().getPath("."), type);
  }

  @Override
  public <V extends FileAttributeView> @Nullable V getFileAttributeView(
      Path path, Class<V> type, LinkOption... options) {
    return Files.getFileAttributeView(below(path), type, options);
  }

  @Override
  public void close() {
    closed = true;
    directory.connection().untrack(this);
  }
}
