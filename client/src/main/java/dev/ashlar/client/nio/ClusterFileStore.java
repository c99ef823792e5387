package dev.ashlar.client.nio;

import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.attribute.FileAttributeView;
import java.nio.file.attribute.FileStoreAttributeView;
import org.jspecify.annotations.Nullable;

/** The cluster's capacity under its default policy. */
final class ClusterFileStore extends FileStore {
  private final ClusterFileSystem fs;

  ClusterFileStore(ClusterFileSystem fs) {
    this.fs = fs;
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
    return Errors.call(fs.getPath("/"), fs.client()::statfs);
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
    return other instanceof ClusterFileStore store && store.fs == fs;
  }

  @Override
  public int hashCode() {
    return fs.hashCode();
  }
}
