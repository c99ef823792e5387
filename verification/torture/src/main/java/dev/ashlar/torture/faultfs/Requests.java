package dev.ashlar.torture.faultfs;

import dev.ashlar.linux.Errno;
import dev.ashlar.linux.FileStat;
import dev.ashlar.linux.Libc;
import dev.ashlar.mount.fuse.AttributeOperations;
import dev.ashlar.mount.fuse.DirectoryOperations;
import dev.ashlar.mount.fuse.FileOperations;
import dev.ashlar.mount.fuse.FuseFileSystem;
import dev.ashlar.mount.fuse.NameOperations;
import dev.ashlar.mount.fuse.NewNode;
import dev.ashlar.mount.fuse.NodeInfo;
import dev.ashlar.protocol.NodeType;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;

/** Implements the FUSE operations of a {@link FaultFs}. A file's handle is its node id. */
record Requests(DirectoryTree names, Contents contents, Faults faults, Path lower)
    implements NameOperations, AttributeOperations, DirectoryOperations, FileOperations {
  private static final int READERS = 5;
  private static final int ACCESS_MODE = 3; // O_ACCMODE; O_RDONLY is 0
  private static final Duration TTL = Duration.ofSeconds(1);
  private static final FileStat.Time UTIME_OMIT = new FileStat.Time(0, (1 << 30) - 2);
  private static final long UNKNOWN_INO = 0xffffffffL;

  FuseFileSystem fileSystem() {
    return new FuseFileSystem(
        this, this, this, this, null, null, _ -> Errno.EIO, Set.of(), READERS);
  }

  private NodeInfo describe(Node node) {
    return new NodeInfo(node.id, contents.stat(node), TTL, TTL);
  }

  /** A directory that is about to change, after any injected fault. */
  private Node changing(long id) {
    Node parent = names.node(id);
    faults.before(Fault.Action.NAME, () -> names.relative(parent));
    return parent;
  }

  @Override
  public NodeInfo lookup(long parent, String name) {
    return describe(names.lookup(names.node(parent), name));
  }

  @Override
  public void forget(long node, long count) {
    names.forget(node, count);
  }

  @Override
  public NodeInfo mkdir(NewNode node) {
    return describe(names.makeDirectory(changing(node.parent()), node.name(), node.permissions()));
  }

  @Override
  public void unlink(long parent, String name) {
    names.remove(changing(parent), name);
  }

  @Override
  public void rmdir(long parent, String name) {
    names.removeDirectory(changing(parent), name);
  }

  @Override
  public void rename(long parent, String name, long newParent, String newName, int flags) {
    if (flags != 0) {
      throw new Errno(Errno.EINVAL, "rename flags");
    }
    names.rename(changing(parent), name, names.node(newParent), newName);
  }

  @Override
  public NodeInfo getattr(long node) {
    return describe(names.node(node));
  }

  @Override
  public NodeInfo setattr(long id, Update update) {
    Node node = names.node(id);
    if (update.size() != null) {
      contents.resize(node, update.size());
    }
    Path path = names.path(node);
    if (update.permissions() != null) {
      Libc.chmod(path, update.permissions());
    }
    if (update.uid() != null || update.gid() != null) {
      Libc.chown(
          path,
          Objects.requireNonNullElse(update.uid(), -1),
          Objects.requireNonNullElse(update.gid(), -1));
    }
    if (update.accessed() != null || update.modified() != null) {
      FileStat.Time accessed = Objects.requireNonNullElse(update.accessed(), UTIME_OMIT);
      FileStat.Time modified = Objects.requireNonNullElse(update.modified(), UTIME_OMIT);
      Libc.times(
          path.toString().getBytes(StandardCharsets.UTF_8),
          accessed.seconds(),
          accessed.nanos(),
          modified.seconds(),
          modified.nanos());
    }
    return describe(node);
  }

  @Override
  public Capacity statfs(long node) throws IOException {
    FileStore store = Files.getFileStore(lower);
    return new Capacity(
        store.getTotalSpace(), faults.full() ? 0 : store.getUsableSpace(), 1L << 24, 1L << 23);
  }

  @Override
  public DirectoryOperations.Cursor opendir(long node) {
    List<Path> entries = new ArrayList<>();
    return (offset, reply) -> {
      if (offset == 0) {
        Path directory = names.path(names.node(node));
        entries.clear();
        entries.addAll(List.of(directory.resolve("."), directory.resolve("..")));
        try (Stream<Path> files = Files.list(directory)) {
          files.sorted().forEach(entries::add);
        }
      }
      for (int i = (int) offset; i < entries.size(); i++) {
        Path entry = entries.get(i);
        NodeType type = Files.isDirectory(entry) ? NodeType.DIRECTORY : NodeType.FILE;
        if (!reply.add(String.valueOf(entry.getFileName()), UNKNOWN_INO, type.modeBits(), null)) {
          break;
        }
      }
    };
  }

  @Override
  public void fsyncdir(long node) {
    contents.syncDirectory(names.node(node));
  }

  @Override
  public CreateReply create(NewNode request, int flags) {
    Node node = names.create(changing(request.parent()), request.name(), request.permissions());
    return new CreateReply(describe(node), new OpenReply(node.id, PageCache.KEEP));
  }

  /** Keeps cached pages, because files change only through this mount. */
  @Override
  public OpenReply open(long node, int flags) {
    if ((flags & ACCESS_MODE) != 0) {
      faults.before(Fault.Action.OPEN_TO_WRITE, () -> names.relative(names.node(node)));
    }
    contents.open(names.node(node));
    return new OpenReply(node, PageCache.KEEP);
  }

  @Override
  public int read(long handle, long offset, MemorySegment target) {
    return contents.read(names.node(handle), target, offset);
  }

  @Override
  public void write(long handle, long offset, MemorySegment source, int flags, boolean clearSetId) {
    contents.write(names.node(handle), source, offset);
  }

  @Override
  public void fallocate(long handle, int mode, long offset, long length) {
    contents.allocate(names.node(handle), mode, offset, length);
  }

  @Override
  public void fsync(long handle) {
    contents.sync(names.node(handle));
  }

  @Override
  public void release(long handle) {
    contents.release(names.node(handle));
  }
}
