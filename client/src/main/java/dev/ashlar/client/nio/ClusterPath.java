package dev.ashlar.client.nio;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.net.URI;
import java.nio.file.FileSystem;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.ProviderMismatchException;
import java.nio.file.WatchEvent;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** An immutable path with Unix syntax. */
final class ClusterPath implements Path {
  /** An open directory. */
  interface Base {
    long inode() throws AshlarException;
  }

  private final FileSystem fs;
  private final ClusterConnection connection;
  private final String text;

  /** The inode of the directory in which a relative path starts; null for the root. */
  private final @Nullable Base base;

  ClusterPath(FileSystem fs, ClusterConnection connection, String input) {
    this(fs, connection, input, null);
  }

  private ClusterPath(
      FileSystem fs, ClusterConnection connection, String input, @Nullable Base base) {
    if (!FileNames.isByteString(input) || !UTF_8.newEncoder().canEncode(input)) {
      throw new InvalidPathException(input, "A path must be valid Unicode text without NUL");
    }
    this.fs = fs;
    this.connection = connection;
    this.base = base;
    this.text = (input.startsWith("/") ? "/" : "") + String.join("/", split(input));
  }

  static ClusterPath from(Path path) {
    if (Objects.requireNonNull(path) instanceof ClusterPath own) {
      return own;
    }
    throw new ProviderMismatchException(path + " is not an Ashlar path");
  }

  private static List<String> split(String text) {
    return Arrays.stream(text.split("/", -1)).filter(name -> !name.isEmpty()).toList();
  }

  /** The empty path has one name, and the root has none. */
  private List<String> names() {
    return text.isEmpty() ? List.of("") : split(text);
  }

  private ClusterPath with(String newText) {
    return new ClusterPath(fs, connection, newText, base);
  }

  /** This path as seen from an open directory. The result must not reach the application. */
  ClusterPath startingAt(Base directory) {
    return new ClusterPath(fs, connection, text, directory);
  }

  /** The inode of the directory in which this path starts. */
  long start() throws AshlarException {
    long directory = base == null ? Attr.ROOT : base.inode();
    return isAbsolute() ? Attr.ROOT : directory;
  }

  ClusterConnection connection() {
    return connection;
  }

  /** Fails if the file system is closed. */
  PathResolver resolver() {
    connection.checkOpen();
    return new PathResolver(connection);
  }

  /** Runs an operation on this path when it is its turn, and translates its error. */
  <T> T call(Calls.Call<T, IOException> call) throws IOException {
    return connection.call(this, call);
  }

  void run(Calls.Action<IOException> action) throws IOException {
    call(Calls.asCall(action));
  }

  @Override
  public FileSystem getFileSystem() {
    return fs;
  }

  @Override
  public boolean isAbsolute() {
    return text.startsWith("/");
  }

  @Override
  public @Nullable Path getRoot() {
    return isAbsolute() ? with("/") : null;
  }

  @Override
  public @Nullable Path getFileName() {
    return text.equals("/") ? null : with(names().getLast());
  }

  @Override
  public @Nullable ClusterPath getParent() {
    int slash = text.lastIndexOf('/');
    return slash < 0 || text.equals("/") ? null : with(text.substring(0, Math.max(1, slash)));
  }

  @Override
  public int getNameCount() {
    return names().size();
  }

  @Override
  public Path getName(int index) {
    return subpath(index, index + 1);
  }

  @Override
  public Path subpath(int begin, int end) {
    if (begin < 0 || end <= begin || end > getNameCount()) {
      throw new IllegalArgumentException("'" + text + "' has no names " + begin + " to " + end);
    }
    return with(String.join("/", names().subList(begin, end)));
  }

  @Override
  public boolean startsWith(Path other) {
    return other.getFileSystem() == fs
        && other.isAbsolute() == isAbsolute()
        && Collections.indexOfSubList(names(), from(other).names()) == 0;
  }

  @Override
  public boolean endsWith(Path other) {
    return other.getFileSystem() == fs
        && (equals(other) || (!other.toString().isEmpty() && text.endsWith("/" + other)));
  }

  @Override
  public ClusterPath normalize() {
    List<String> kept = new ArrayList<>();
    for (String name : split(text)) {
      boolean up = name.equals("..");
      if (up && !kept.isEmpty() && !kept.getLast().equals("..")) {
        kept.removeLast();
      } else if (!name.equals(".") && !(up && isAbsolute())) {
        kept.add(name);
      }
    }
    return with((isAbsolute() ? "/" : "") + String.join("/", kept));
  }

  @Override
  public ClusterPath resolve(Path other) {
    return resolve(from(other).text);
  }

  @Override
  public ClusterPath resolve(String other) {
    return with(other.startsWith("/") || text.isEmpty() ? other : text + "/" + other);
  }

  /** Unlike the default method, this keeps the directory in which a relative path starts. */
  @Override
  public ClusterPath resolveSibling(String other) {
    ClusterPath parent = getParent();
    return parent == null ? with(other) : parent.resolve(other);
  }

  @Override
  public Path relativize(Path other) {
    if (from(other).isAbsolute() != isAbsolute()) {
      throw new IllegalArgumentException("Both paths must be absolute, or both relative");
    }
    if (text.isEmpty()) {
      return other;
    }
    List<String> base = split(normalize().text);
    List<String> target = split(from(other).normalize().text);
    int common = 0;
    while (common < Math.min(base.size(), target.size())
        && base.get(common).equals(target.get(common))) {
      common++;
    }
    if (base.lastIndexOf("..") >= common) {
      throw new IllegalArgumentException("No relative path leads from " + text + " to " + other);
    }
    return with(
        "../".repeat(base.size() - common)
            + String.join("/", target.subList(common, target.size())));
  }

  /** Escapes bytes here, because URI would normalize Unicode and so change the name. */
  @Override
  public URI toUri() {
    StringBuilder uri = new StringBuilder(fs.toString());
    for (byte b : FileNames.toBytes(toAbsolutePath().text)) {
      if (b > 0 && (Character.isLetterOrDigit(b) || "/-._~".indexOf(b) >= 0)) {
        uri.append((char) b);
      } else {
        uri.append("%%%02X".formatted(b));
      }
    }
    boolean needsSlash =
        toAbsolutePath().getNameCount() > 0 && fs.isOpen() && Files.isDirectory(this);
    return URI.create(uri + (needsSlash ? "/" : ""));
  }

  @Override
  public ClusterPath toAbsolutePath() {
    return isAbsolute() ? this : with("/" + text);
  }

  @Override
  public Path toRealPath(LinkOption... options) throws IOException {
    return resolver().realPath(this, Links.follows(options));
  }

  @Override
  public WatchKey register(
      WatchService watcher, WatchEvent.Kind<?>[] events, WatchEvent.Modifier... modifiers)
      throws IOException {
    if (!(Objects.requireNonNull(watcher) instanceof ClusterWatchService service)) {
      throw new ProviderMismatchException("Use the watch service of " + fs);
    }
    if (modifiers.length > 0) {
      throw Errors.unsupported(modifiers[0]);
    }
    return service.register(this, List.of(events));
  }

  @Override
  public int compareTo(Path other) {
    return Arrays.compareUnsigned(
        FileNames.toBytes(text), FileNames.toBytes(((ClusterPath) other).text));
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof ClusterPath path && path.fs == fs && path.text.equals(text);
  }

  @Override
  public int hashCode() {
    return text.hashCode();
  }

  @Override
  public String toString() {
    return text;
  }
}
