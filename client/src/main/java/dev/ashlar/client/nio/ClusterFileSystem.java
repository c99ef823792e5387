package dev.ashlar.client.nio;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.nio.access.ProviderAccess;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.FileSystem;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.nio.file.WatchService;
import java.nio.file.attribute.UserPrincipalLookupService;
import java.nio.file.spi.FileSystemProvider;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** The file system of one cluster. */
final class ClusterFileSystem extends FileSystem implements ProviderAccess {

  private final FileSystemProvider provider;
  private final String authority;
  private final ClusterConnection connection;

  ClusterFileSystem(FileSystemProvider provider, String authority, ClusterConnection connection) {
    this.provider = provider;
    this.authority = authority;
    this.connection = connection;
  }

  @Override
  public AshlarFileSystem client() {
    return connection.client();
  }

  @Override
  public PosixFileSystem posix() {
    return connection.posix();
  }

  @Override
  public <T> T call(Path path, Calls.Call<T, IOException> call) throws IOException {
    return ClusterPath.from(path).call(call);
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

  @Override
  public void close() throws IOException {
    connection.close();
  }

  @Override
  public FileSystemProvider provider() {
    return provider;
  }

  @Override
  public boolean isOpen() {
    return connection.isOpen();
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
    return List.of(new ClusterFileStore(this, connection, ""));
  }

  @Override
  public Set<String> supportedFileAttributeViews() {
    return Set.of("basic", "owner", "posix", "user");
  }

  @Override
  public Path getPath(String first, String... more) {
    List<String> parts =
        Stream.concat(Stream.of(first), Stream.of(more)).filter(part -> !part.isEmpty()).toList();
    return new ClusterPath(this, connection, String.join("/", parts));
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
    return connection.track(new ClusterWatchService(this, connection));
  }

  @Override
  public String toString() {
    return provider.getScheme() + "://" + authority;
  }
}
