package dev.ashlar.cli.transfer;

import dev.ashlar.cli.LocalPaths;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.walk.TreeWalk.Node;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Paths;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.linux.MountEntry;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.TreeReply;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The local mounts of the cluster that a command talks to. Through one of them, a source can
 * contain its own destination, and a copy of it would never end. For one thread.
 */
public final class OwnMounts {
  public static final OwnMounts NONE = new OwnMounts(Map.of(), Set.of(), path -> path);

  private static final String TYPE = "fuse.ashlar";

  /** By mount point, the directory of the cluster that it shows. */
  private final Map<String, String> shown;

  /** Those of all file systems, because another one may cover a part of a mount. */
  private final Set<String> points;

  private final UnaryOperator<String> realPath;

  private OwnMounts(Map<String, String> shown, Set<String> points, UnaryOperator<String> realPath) {
    this.shown = shown;
    this.points = points;
    this.realPath = realPath;
  }

  /**
   * @param masters the addresses with which {@code fs} was connected
   */
  public static OwnMounts of(AshlarFileSystem fs, List<String> masters) throws IOException {
    Map<String, MountEntry> topmost = new HashMap<>();
    MountEntry.all().forEach(mount -> topmost.put(mount.point(), mount));
    List<MountEntry> candidates =
        topmost.values().stream().filter(mount -> mount.type().equals(TYPE)).toList();
    if (candidates.isEmpty()) {
      return NONE;
    }
    Set<String> own = endpoints(masters);
    own.addAll(
        endpoints(
            Calls.orElse(
                () ->
                    fs.admin().status().masters().stream()
                        .map(ClusterStatus.Master::clientAddress)
                        .toList(),
                List.of(),
                ErrorCode.PERMISSION)));
    Map<String, String> shown = new HashMap<>();
    for (MountEntry mount : candidates) {
      String source = mount.source(); // MASTERS:PATH
      int colon = source.contains(":/") ? source.indexOf(":/") : source.lastIndexOf(':');
      if (colon > 0
          && !Collections.disjoint(
              own, endpoints(List.of(source.substring(0, colon).split(",", -1))))) {
        shown.put(
            mount.point(),
            realPath(fs, Paths.normalize(source.substring(colon + 1) + "/" + mount.root())));
      }
    }
    return new OwnMounts(shown, topmost.keySet(), path -> realPath(fs, path));
  }

  /** The addresses, and the same with the IP addresses of their hosts. */
  private static Set<String> endpoints(List<String> addresses) {
    Set<String> all = new HashSet<>(addresses);
    for (String address : addresses) {
      int colon = address.lastIndexOf(':');
      try {
        for (InetAddress ip :
            InetAddress.getAllByName(colon < 0 ? address : address.substring(0, colon))) {
          all.add(ip.getHostAddress() + (colon < 0 ? "" : address.substring(colon)));
        }
      } catch (UnknownHostException _) {
        // It can still match by its name.
      }
    }
    return all;
  }

  /** Resolves the symbolic links in a cluster path, as far as it exists and may be seen. */
  private static String realPath(AshlarFileSystem fs, String path) {
    try {
      long inode = fs.resolve(path).attr().inode();
      TreeReply.Located found = fs.snapshots().locate(Attr.ROOT, inode).get(inode);
      return found == null ? path : Paths.normalize(found.path());
    } catch (AshlarException _) {
      return path;
    }
  }

  public boolean isMountPoint(String realLocalPath) {
    return shown.containsKey(realLocalPath);
  }

  private @Nullable String clusterPath(String realLocalPath) {
    String point = Subtrees.enclosing(realLocalPath, points);
    String top = point == null ? null : shown.get(point);
    return point == null || top == null
        ? null
        : Paths.normalize(top + "/" + realLocalPath.substring(point.length()));
  }

  /** Recognizes the directories of a local source that are, or lead down to, their own copies. */
  public Predicate<Node> loopsOfUpload(String localTop, String remoteTop, Progress progress)
      throws IOException {
    if (shown.isEmpty()) {
      return _ -> false;
    }
    String from = LocalPaths.text(LocalPaths.of(localTop).toRealPath());
    String to = realPath.apply(Paths.normalize(remoteTop));
    return directory -> {
      String below = "/" + directory.path().substring(localTop.length());
      return isLoop(
          directory,
          clusterPath(Paths.normalize(from + below)),
          Paths.normalize(to + below),
          to,
          progress);
    };
  }

  /** The same for a source in the cluster. */
  public Predicate<Node> loopsOfDownload(String remoteTop, Path localTop, Progress progress)
      throws IOException {
    if (shown.isEmpty()) {
      return _ -> false;
    }
    Path absolute = localTop.toAbsolutePath();
    Path parent = absolute.getParent();
    String to =
        clusterPath(
            LocalPaths.text(
                parent == null || Files.exists(absolute)
                    ? absolute.toRealPath()
                    : parent.toRealPath().resolve(absolute.getFileName())));
    String from = realPath.apply(remoteTop);
    return directory -> {
      String below = "/" + directory.path().substring(remoteTop.length());
      return to != null
          && isLoop(
              directory, Paths.normalize(from + below), Paths.normalize(to + below), to, progress);
    };
  }

  /** All three paths are in the cluster. The last is the top of the destination. */
  private static boolean isLoop(
      Node directory, @Nullable String source, String copy, String top, Progress progress) {
    if (source == null
        || Subtrees.enclosing(source, Set.of(top)) == null
        || Subtrees.enclosing(copy, Set.of(source)) == null
        || copy.equals(source)) {
      return false;
    }
    progress.warn(directory.path() + " was skipped: through a mount, it is the destination itself");
    return true;
  }
}
