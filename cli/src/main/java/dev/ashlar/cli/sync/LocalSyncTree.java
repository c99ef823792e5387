package dev.ashlar.cli.sync;

import dev.ashlar.cli.LocalPaths;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.remote.FileAttributes;
import dev.ashlar.cli.transfer.Get;
import dev.ashlar.cli.transfer.LocalAttributes;
import dev.ashlar.cli.transfer.LocalListing;
import dev.ashlar.cli.transfer.PartFile;
import dev.ashlar.cli.transfer.TemporaryFiles;
import dev.ashlar.cli.walk.PathTooLongException;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.cli.walk.TreeWalk.Node;
import dev.ashlar.client.Paths;
import dev.ashlar.linux.MountEntry;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.WritableByteChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The local side of {@code ashlar sync}. */
final class LocalSyncTree implements SyncTree {
  private final Get get;
  private final Progress progress;
  private final Tasks tasks;
  private final List<String> mountPoints;
  private final NewLocalNames newNames = new NewLocalNames();

  /** Its timeout becomes zero after the first wait has expired, so later files fail at once. */
  private volatile Retry retry = Retry.whileServersAreAway(Duration.ofMinutes(1));

  LocalSyncTree(Get get, Tasks tasks, Progress progress) throws IOException {
    mountPoints = MountEntry.all().stream().map(MountEntry::point).toList();
    this.tasks = tasks;
    this.get = get;
    this.progress = progress;
  }

  private static Path path(Node item) {
    return LocalPaths.of(item.path());
  }

  @Override
  public @Nullable Node find(String path) throws IOException {
    try {
      String real = LocalPaths.text(LocalPaths.of(path).toRealPath());
      return new Node(0, Paths.name(real), real, LocalAttributes.stat(LocalPaths.of(real)));
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  @Override
  public @Nullable Node lookup(Node directory, String name) throws IOException {
    return refresh(directory.child(name, directory.attr()));
  }

  @Override
  public @Nullable Node refresh(Node listed) throws IOException {
    Path path = PathTooLongException.check(path(listed));
    try {
      return new Node(listed.parent(), listed.name(), listed.path(), LocalAttributes.stat(path));
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  @Override
  public List<MasterReply.Entry> list(Node directory) throws IOException {
    try (Stream<MasterReply.Entry> entries = LocalListing.list(directory.path(), tasks)) {
      return entries.toList();
    } catch (UncheckedIOException e) {
      throw Objects.requireNonNull(e.getCause());
    }
  }

  @Override
  public boolean isTemporary(String name) {
    return TemporaryFiles.isTemporary(name);
  }

  @Override
  public List<String> lostMountPoints() throws IOException {
    Set<String> present =
        MountEntry.all().stream().map(MountEntry::point).collect(Collectors.toSet());
    return mountPoints.stream().filter(point -> !present.contains(point)).toList();
  }

  @Override
  public boolean mayRoundTimes() {
    return true;
  }

  @Override
  public boolean isMountPoint(Node directory) throws IOException {
    return !Files.getAttribute(path(directory), "unix:dev")
        .equals(Files.getAttribute(path(directory).resolveSibling("."), "unix:dev"));
  }

  @Override
  public Object identity(Node file) throws IOException {
    return Files.getAttribute(path(file), "fileKey", LinkOption.NOFOLLOW_LINKS);
  }

  @Override
  public Map<String, byte[]> xattrs(Node item) throws IOException {
    return LocalAttributes.xattrs(path(item), FileAttributes::isCopied);
  }

  @Override
  public void read(Node item, WritableByteChannel sink) throws IOException {
    if (item.type() == NodeType.SYMLINK) {
      sink.write(
          ByteBuffer.wrap(FileNames.toBytes(LocalPaths.text(Files.readSymbolicLink(path(item))))));
    } else {
      Files.copy(path(item), Channels.newOutputStream(sink));
    }
  }

  @Override
  public Node mkdir(Node parent, String name) throws IOException {
    Path directory = Get.below(path(parent), name);
    newNames.create(directory, () -> get.prepareDirectory(directory));
    return parent.child(name, LocalAttributes.stat(directory));
  }

  @Override
  public void makeWritable(Node directory, int mode) throws IOException {
    get.prepareDirectory(path(directory));
    if (mode != (directory.attr().mode() & 07777)) {
      var attributes =
          new FileAttributes(
              mode | 0700, FileAttributes.ANY, FileAttributes.ANY, xattrs(directory));
      get.apply(path(directory), attributes);
    }
  }

  @Override
  public void copy(
      Node source, Node parent, String name, @Nullable Node old, FileAttributes attributes)
      throws IOException {
    Path target = Get.below(path(parent), name);
    if (old == null) {
      newNames.create(target, () -> download(source, target, attributes));
      return;
    }
    if (old.type().isSpecial()) {
      remove(old); // get would write into it
    }
    download(source, target, attributes);
  }

  private void download(Node source, Path target, FileAttributes attributes) throws IOException {
    if (source.type() == NodeType.SYMLINK) {
      get.link(source.attr(), target, attributes);
    } else {
      try {
        var _ =
            retry.call(
                Calls.asCall(
                    () -> get.file(source.attr(), source.path(), target, true, false, attributes)));
      } catch (AshlarException e) {
        if (Retry.lacksServers(e)) {
          retry = Retry.whileServersAreAway(Duration.ZERO);
        }
        throw e;
      }
    }
  }

  @Override
  public void link(Node existingParent, String existingName, Node parent, String name)
      throws IOException {
    get.hardLink(Get.below(path(existingParent), existingName), Get.below(path(parent), name));
  }

  @Override
  public void update(Node item, FileAttributes attributes, long modifiedNs) throws IOException {
    LocalAttributes.setModified(path(item), modifiedNs, path(item), progress);
    get.apply(path(item), attributes);
  }

  @Override
  public void remove(Node item) throws IOException {
    if (TemporaryFiles.isTemporary(item.name())) {
      PartFile.removeAbandoned(path(item));
    } else {
      Files.deleteIfExists(path(item));
    }
  }

  @Override
  public void finish() throws IOException {
    get.flush();
  }
}
