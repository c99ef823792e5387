package dev.ashlar.cli.transfer;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.internal.FileAttributes;
import dev.ashlar.cli.posix.LocalPaths;
import dev.ashlar.cli.transfer.SyncTree.Item;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.protocol.internal.Retry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.WritableByteChannel;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The local side of a {@link Sync}. */
final class LocalSyncTree implements SyncTree {
  private final Get get;
  private final Progress progress;

  /** Its timeout becomes zero after the first wait has expired, so later files fail at once. */
  private volatile Retry retry = Retry.whileServersAreAway(Duration.ofMinutes(1));

  LocalSyncTree(Get get, Progress progress) {
    this.get = get;
    this.progress = progress;
  }

  private static Path path(Item item) {
    return LocalPaths.of(item.path());
  }

  @Override
  public @Nullable Item find(String path) throws IOException {
    try {
      String real = LocalPaths.text(LocalPaths.of(path).toRealPath());
      return new Item(0, Paths.name(real), real, LocalAttributes.stat(LocalPaths.of(real)));
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  @Override
  public List<Item> list(Item directory) throws IOException {
    List<Item> items = new ArrayList<>();
    try (DirectoryStream<Path> stream = Files.newDirectoryStream(path(directory))) {
      for (Path child : stream) {
        String name = LocalPaths.text(child.getFileName());
        try {
          items.add(directory.child(name, LocalAttributes.stat(PathTooLongException.check(child))));
        } catch (NoSuchFileException e) {
          // It was removed after the listing.
        }
      }
    } catch (DirectoryIteratorException e) {
      throw Objects.requireNonNull(e.getCause());
    }
    return items;
  }

  @Override
  public Object identity(Item file) throws IOException {
    return Files.getAttribute(path(file), "fileKey", LinkOption.NOFOLLOW_LINKS);
  }

  @Override
  public Map<String, byte[]> xattrs(Item item) throws IOException {
    return LocalAttributes.xattrs(path(item), FileAttributes::isCopied);
  }

  @Override
  public void read(Item item, WritableByteChannel sink) throws IOException {
    if (item.type() == NodeType.SYMLINK) {
      sink.write(
          ByteBuffer.wrap(FileNames.toBytes(LocalPaths.text(Files.readSymbolicLink(path(item))))));
    } else {
      Files.copy(path(item), Channels.newOutputStream(sink));
    }
  }

  /** A name that was not listed. If it exists, the entry would later be deleted as surplus. */
  private static Path vacant(Item parent, String name) throws IOException {
    Path path = Get.below(path(parent), name);
    if (Files.exists(path, LinkOption.NOFOLLOW_LINKS)) {
      throw new FailedException(
          path
              + " exists, but was not listed. If this file system ignores case, add --delete-before");
    }
    return path;
  }

  @Override
  public Item mkdir(Item parent, String name) throws IOException {
    Path directory = vacant(parent, name);
    get.prepareDirectory(directory);
    return parent.child(name, LocalAttributes.stat(directory));
  }

  @Override
  public void makeWritable(Item directory) throws IOException {
    get.prepareDirectory(path(directory));
  }

  @Override
  public void copy(
      Item source, Item parent, String name, @Nullable Item old, FileAttributes attributes)
      throws IOException {
    Path target = old == null ? vacant(parent, name) : Get.below(path(parent), name);
    if (old != null && old.type().isSpecial()) {
      remove(old); // get would write into it
    }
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
  public void link(Item existingParent, String existingName, Item parent, String name)
      throws IOException {
    get.hardLink(Get.below(path(existingParent), existingName), Get.below(path(parent), name));
  }

  @Override
  public void update(Item item, FileAttributes attributes, long modifiedNs) throws IOException {
    LocalAttributes.setModified(path(item), modifiedNs, path(item), progress);
    get.apply(path(item), attributes);
  }

  @Override
  public void remove(Item item) throws IOException {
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
