package dev.ashlar.client.nio;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.PosixOptions;
import dev.ashlar.client.VolumeGuard;
import dev.ashlar.client.nio.access.ProviderAccess;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.concurrent.Turns;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.security.Credentials;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.ClosedFileSystemException;
import java.nio.file.FileStore;
import java.nio.file.FileSystem;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.nio.file.WatchService;
import java.nio.file.attribute.UserPrincipalLookupService;
import java.nio.file.spi.FileSystemProvider;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** One connection to a cluster. It owns the channels, streams and watch services opened on it. */
final class ClusterFileSystem extends FileSystem implements ProviderAccess {
  /** The grace period of a mount. */
  private static final Duration GRACE = Duration.ofMinutes(15);

  private final AshlarFileSystemProvider provider;
  private final String authority;
  private final AshlarFileSystem client;
  private final PosixFileSystem posix;
  private final Owner owner;
  private final ChannelLocks locks;
  private final Turns turns;
  private final Retry retry;
  private final VolumeGuard volumes;
  private final Set<Closeable> resources = ConcurrentHashMap.newKeySet();
  private volatile boolean open = true;

  ClusterFileSystem(
      AshlarFileSystemProvider provider,
      String authority,
      ClientConfig config,
      @Nullable Credentials credentials)
      throws IOException {
    this.provider = provider;
    this.authority = authority;
    this.client = AshlarFileSystem.connect(config, credentials);
    this.posix = new PosixFileSystem(client, PosixOptions.DEFAULT.withGrace(GRACE));
    this.owner = new Owner(config.uid(), config.gid());
    this.locks = new ChannelLocks(posix.locks());
    this.retry = Retry.whileServersAreAway(config.masterDeadline());
    this.turns = new Turns(Turns.MAX_RUNNING, () -> client.outage(config.masterDeadline()));
    this.volumes = new VolumeGuard(client);
  }

  @Override
  public AshlarFileSystem client() {
    checkOpen();
    return client;
  }

  @Override
  public PosixFileSystem posix() {
    checkOpen();
    return posix;
  }

  @Override
  public <T> T call(Path path, Calls.Call<T, IOException> call) throws IOException {
    return Errors.call(path, call);
  }

  @Override
  public IOException translate(Path path, AshlarException cause) {
    return Errors.translate(path, cause);
  }

  @Override
  public Attr attr(Path path, boolean follow) throws IOException {
    return Lookup.attr(ClusterPath.from(path), follow);
  }

  @Override
  public long directory(Path path) throws IOException {
    return Lookup.directory(ClusterPath.from(path), true);
  }

  @Override
  public Entry changeableEntry(Path path) throws IOException {
    return Lookup.changeableEntry(ClusterPath.from(path));
  }

  @Override
  public void copyAttributes(Path source, Attr attr, Path target) throws IOException {
    Namespace.copyAttributes(ClusterPath.from(source), attr, ClusterPath.from(target));
  }

  VolumeGuard volumes() {
    return volumes;
  }

  Owner owner() {
    return owner;
  }

  Retry retry() {
    return retry;
  }

  Turns turns() {
    return turns;
  }

  ChannelLocks locks() {
    return locks;
  }

  synchronized <T extends Closeable> T track(T resource) {
    checkOpen();
    resources.add(resource);
    return resource;
  }

  void untrack(Closeable resource) {
    resources.remove(resource);
  }

  private void checkOpen() {
    if (!open) {
      throw new ClosedFileSystemException();
    }
  }

  @Override
  public synchronized void close() throws IOException {
    if (!open) {
      return;
    }
    open = false;
    provider.remove(authority);
    Uninterruptible.run(() -> {
      try (client;
          posix) {
        closeAll(List.copyOf(resources));
      }
    });
  }

  /** Closes every resource, then throws the first failure. */
  static void closeAll(List<Closeable> all) throws IOException {
    IOException first = null;
    for (Closeable resource : all) {
      try {
        resource.close();
      } catch (IOException e) {
        if (first == null) {
          first = e;
        } else {
          first.addSuppressed(e);
        }
      }
    }
    if (first != null) {
      throw first;
    }
  }

  @Override
  public FileSystemProvider provider() {
    return provider;
  }

  @Override
  public boolean isOpen() {
    return open;
  }

  @Override
  public boolean isReadOnly() {
    return false;
  }

  @Override
  public String getSeparator() {
    return "/";
  }

  @Override
  public Iterable<Path> getRootDirectories() {
    return List.of(getPath("/"));
  }

  @Override
  public Iterable<FileStore> getFileStores() {
    return List.of(new ClusterFileStore(this, ""));
  }

  @Override
  public Set<String> supportedFileAttributeViews() {
    return Set.of("basic", "owner", "posix", "user");
  }

  @Override
  public Path getPath(String first, String... more) {
    List<String> parts =
        Stream.concat(Stream.of(first), Stream.of(more)).filter(part -> !part.isEmpty()).toList();
    return new ClusterPath(this, String.join("/", parts));
  }

  @Override
  public PathMatcher getPathMatcher(String syntaxAndPattern) {
    return PathMatchers.parse(syntaxAndPattern);
  }

  @Override
  public UserPrincipalLookupService getUserPrincipalLookupService() {
    return new Principals();
  }

  @Override
  public WatchService newWatchService() {
    return track(new ClusterWatchService(this));
  }

  @Override
  public String toString() {
    return provider.getScheme() + "://" + authority;
  }
}
