package dev.ashlar.client.nio;

import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.SecurityRequest;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.channels.FileChannel;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.AccessMode;
import java.nio.file.CopyOption;
import java.nio.file.DirectoryStream;
import java.nio.file.FileStore;
import java.nio.file.FileSystem;
import java.nio.file.FileSystemAlreadyExistsException;
import java.nio.file.FileSystemNotFoundException;
import java.nio.file.FileSystems;
import java.nio.file.LinkOption;
import java.nio.file.NotLinkException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.FileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.UserDefinedFileAttributeView;
import java.nio.file.spi.FileSystemProvider;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The provider for {@code ashlar://host:port/path}. The JDK finds it on the system class path.
 * Where another class loader loads the library, as in a Spring Boot jar, get paths from {@code
 * dev.ashlar.files.AshlarFiles} instead.
 *
 * <p>{@link Path#of(URI)} connects on first use. To choose settings, first call {@link
 * FileSystems#newFileSystem(URI, Map)} with a {@link ClientConfig} under the key {@code "config"}.
 * The key {@code "credentials"} takes {@link Credentials} or their directory; the default is the
 * environment variable ASHLAR_CREDENTIALS.
 */
public final class AshlarFileSystemProvider extends FileSystemProvider {
  private final Map<String, ClusterFileSystem> fileSystems = new HashMap<>();

  /** Creates a provider without connections. */
  public AshlarFileSystemProvider() {}

  @Override
  public String getScheme() {
    return "ashlar";
  }

  private String authority(URI uri) {
    String authority = uri.getRawAuthority();
    if (!getScheme().equalsIgnoreCase(uri.getScheme())
        || authority == null
        || authority.contains("@")
        || uri.getQuery() != null
        || uri.getFragment() != null) {
      throw new IllegalArgumentException("Expected ashlar://host:port/path, but got " + uri);
    }
    return uri.getHost() != null && uri.getPort() < 0
        ? uri.getHost() + ":" + ClientConfig.DEFAULT_PORT
        : authority;
  }

  @Override
  public synchronized FileSystem newFileSystem(URI uri, Map<String, ?> env) throws IOException {
    String authority = authority(uri);
    if (fileSystems.containsKey(authority)) {
      throw new FileSystemAlreadyExistsException(uri.toString());
    }
    Object setting = env.containsKey("config") ? env.get("config") : ClientConfig.of(authority);
    if (!Set.of("config", "credentials").containsAll(env.keySet())
        || !(setting instanceof ClientConfig config)) {
      throw new IllegalArgumentException(
          "The settings are \"config\", a ClientConfig, and \"credentials\", but got "
              + env.keySet());
    }
    Credentials credentials = credentials(env.get("credentials"));
    ClusterConnection connection =
        new ClusterConnection(
            config.withOwnerOf(credentials), credentials, () -> remove(authority));
    ClusterFileSystem fs = new ClusterFileSystem(this, authority, connection);
    fileSystems.put(authority, fs);
    return fs;
  }

  private static @Nullable Credentials credentials(@Nullable Object setting) throws IOException {
    return switch (setting) {
      case null -> Credentials.fromEnvironment().orElse(null);
      case Credentials loaded -> loaded;
      case Path directory -> Credentials.load(directory);
      case String directory -> Credentials.load(Path.of(directory));
      default ->
          throw new IllegalArgumentException(
              "The setting \"credentials\" must be Credentials, a Path or a String");
    };
  }

  @Override
  public synchronized FileSystem getFileSystem(URI uri) {
    FileSystem fs = fileSystems.get(authority(uri));
    if (fs == null) {
      throw new FileSystemNotFoundException(uri.toString());
    }
    return fs;
  }

  private synchronized void remove(String authority) {
    fileSystems.remove(authority);
  }

  @Override
  public synchronized Path getPath(URI uri) {
    FileSystem fs = fileSystems.get(authority(uri));
    try {
      return (fs == null ? newFileSystem(uri, Map.of()) : fs).getPath("/" + uri.getPath());
    } catch (IOException e) {
      var failure = new FileSystemNotFoundException(uri + ": " + e.getMessage());
      failure.initCause(e);
      throw failure;
    }
  }

  @Override
  public FileChannel newFileChannel(
      Path path, Set<? extends OpenOption> options, FileAttribute<?>... attrs) throws IOException {
    return FileOpener.channel(ClusterPath.from(path), options, Permissions.initial(0644, attrs));
  }

  @Override
  public SeekableByteChannel newByteChannel(
      Path path, Set<? extends OpenOption> options, FileAttribute<?>... attrs) throws IOException {
    return FileOpener.channel(ClusterPath.from(path), options, Permissions.initial(0644, attrs))
        .ignoreInterrupts();
  }

  @Override
  public InputStream newInputStream(Path path, OpenOption... options) throws IOException {
    return FileOpener.stream(ClusterPath.from(path), Set.copyOf(List.of(options)));
  }

  @Override
  public DirectoryStream<Path> newDirectoryStream(
      Path dir, DirectoryStream.Filter<? super Path> filter) throws IOException {
    ClusterPath path = ClusterPath.from(dir);
    return ClusterDirectoryStream.open(path, Lookup.directory(path, true), filter);
  }

  @Override
  public void createDirectory(Path dir, FileAttribute<?>... attrs) throws IOException {
    var _ = Namespace.createDirectory(ClusterPath.from(dir), Permissions.initial(0755, attrs));
  }

  @Override
  public void createSymbolicLink(Path link, Path target, FileAttribute<?>... attrs)
      throws IOException {
    if (attrs.length > 0) {
      throw Errors.unsupported("initial attributes of a symbolic link");
    }
    var _ =
        Namespace.createSymbolicLink(ClusterPath.from(link), ClusterPath.from(target).toString());
  }

  @Override
  public void createLink(Path link, Path existing) throws IOException {
    Namespace.createLink(ClusterPath.from(link), ClusterPath.from(existing));
  }

  @Override
  public Path readSymbolicLink(Path link) throws IOException {
    ClusterPath path = ClusterPath.from(link);
    Attr attr = Lookup.attr(path, false);
    if (!Links.isLink(attr)) {
      throw new NotLinkException(link.toString());
    }
    return path.getFileSystem().getPath(Lookup.linkTarget(path, attr));
  }

  @Override
  public void delete(Path path) throws IOException {
    Namespace.delete(ClusterPath.from(path));
  }

  @Override
  public void copy(Path source, Path target, CopyOption... options) throws IOException {
    Namespace.copy(ClusterPath.from(source), ClusterPath.from(target), List.of(options));
  }

  @Override
  public void move(Path source, Path target, CopyOption... options) throws IOException {
    Namespace.move(ClusterPath.from(source), ClusterPath.from(target), List.of(options));
  }

  @Override
  public boolean isSameFile(Path first, Path second) throws IOException {
    return first.equals(second)
        || (first.getFileSystem() == second.getFileSystem()
            && Lookup.attr(ClusterPath.from(first), true).inode()
                == Lookup.attr(ClusterPath.from(second), true).inode());
  }

  @Override
  public boolean isHidden(Path path) {
    Path name = path.getFileName();
    return name != null && name.toString().startsWith(".");
  }

  @Override
  public FileStore getFileStore(Path path) throws IOException {
    return ClusterFileStore.of(ClusterPath.from(path));
  }

  /**
   * Asks the cluster what the credentials may do. Without credentials, it answers as for the
   * superuser.
   */
  @Override
  public void checkAccess(Path path, AccessMode... modes) throws IOException {
    Attr attr = Lookup.attr(ClusterPath.from(path), true);
    if (List.of(modes).contains(AccessMode.EXECUTE)
        && !attr.isDirectory()
        && (attr.mode() & 0111) == 0) {
      throw new AccessDeniedException(path.toString());
    }
    int rights =
        Stream.of(modes)
            .distinct()
            .mapToInt(mode ->
                switch (mode) {
                  case READ -> SecurityRequest.CheckAccess.READ;
                  case WRITE -> SecurityRequest.CheckAccess.WRITE;
                  case EXECUTE -> SecurityRequest.CheckAccess.EXECUTE;
                })
            .sum();
    ClusterPath own = ClusterPath.from(path);
    own.run(() -> own.connection().client().checkAccess(attr.inode(), rights));
  }

  @Override
  public <V extends FileAttributeView> @Nullable V getFileAttributeView(
      Path path, Class<V> type, LinkOption... options) {
    if (type == UserDefinedFileAttributeView.class) {
      return type.cast(new UserView(ClusterPath.from(path), Links.follows(options)));
    }
    String name = PosixView.NAMES.get(type);
    return name == null
        ? null
        : type.cast(new PosixView(name, ClusterPath.from(path), Links.follows(options)));
  }

  @Override
  public <A extends BasicFileAttributes> A readAttributes(
      Path path, Class<A> type, LinkOption... options) throws IOException {
    if (!type.isAssignableFrom(PosixFileAttributes.class)) {
      throw Errors.unsupported(type.getName());
    }
    return type.cast(Attributes.read(ClusterPath.from(path), Links.follows(options)));
  }

  @Override
  public Map<String, Object> readAttributes(Path path, String attributes, LinkOption... options)
      throws IOException {
    return NamedAttributes.parse(attributes).read(ClusterPath.from(path), Links.follows(options));
  }

  @Override
  public void setAttribute(Path path, String attribute, Object value, LinkOption... options)
      throws IOException {
    NamedAttributes.parse(attribute).write(ClusterPath.from(path), Links.follows(options), value);
  }
}
