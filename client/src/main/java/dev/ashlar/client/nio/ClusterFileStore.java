package dev.ashlar.client.nio;

import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.FileSystem;
import java.nio.file.Files;
import java.nio.file.attribute.FileAttributeView;
import java.nio.file.attribute.FileStoreAttributeView;
import org.jspecify.annotations.Nullable;

/** The cluster's capacity under its default policy, or under a policy on SSDs. */
final class ClusterFileStore extends FileStore {
  private final FileSystem fs;
  private final ClusterConnection connection;

  /** Empty for the hard disks. */
  private final String ssdPolicy;

  ClusterFileStore(FileSystem fs, ClusterConnection connection, String ssdPolicy) {
    this.fs = fs;
    this.connection = connection;
    this.ssdPolicy = ssdPolicy;
  }

  /** The store of the path's device class. */
  static ClusterFileStore of(ClusterPath path) throws IOException {
    long inode = Lookup.attr(path, true).inode();
    String policy = path.call(() -> path.connection().client().admin().space(inode)).policy();
    return new ClusterFileStore(
        path.getFileSystem(), path.connection(), Policy.parse(policy).ssd() ? policy : "");
  }

  @Override
  public String name() {
    return fs.toString();
  }

  @Override
  public String type() {
    return "ashlar";
  }

  @Override
  public boolean isReadOnly() {
    return fs.isReadOnly();
  }

  @Override
  public long getTotalSpace() throws IOException {
    return space().usableBytes();
  }

  @Override
  public long getUsableSpace() throws IOException {
    return space().usableFreeBytes();
  }

  @Override
  public long getUnallocatedSpace() throws IOException {
    return getUsableSpace();
  }

  private MasterReply.Space space() throws IOException {
    return connection.call(fs.getPath("/"), () -> connection.client().admin().space(ssdPolicy));
  }

  @Override
  public boolean supportsFileAttributeView(Class<? extends FileAttributeView> type) {
    return Files.getFileAttributeView(fs.getPath("/"), type) != null;
  }

  @Override
  public boolean supportsFileAttributeView(String name) {
    return fs.supportedFileAttributeViews().contains(name);
  }

  @Override
  public <V extends FileStoreAttributeView> @Nullable V getFileStoreAttributeView(Class<V> type) {
    return null;
  }

  @Override
  public Object getAttribute(String attribute) throws IOException {
    return switch (attribute) {
      case "totalSpace" -> getTotalSpace();
      case "usableSpace", "unallocatedSpace" -> getUsableSpace();
      default -> throw Errors.unsupported(attribute);
    };
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof ClusterFileStore store
        && store.fs == fs
        && store.ssdPolicy.equals(ssdPolicy);
  }

  @Override
  public int hashCode() {
    return fs.hashCode();
  }
}
