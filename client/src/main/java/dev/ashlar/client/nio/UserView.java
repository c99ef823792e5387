package dev.ashlar.client.nio;

import dev.ashlar.client.PosixXattrs;
import dev.ashlar.protocol.ErrorCode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.attribute.UserDefinedFileAttributeView;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The extended attributes in the "user." namespace, as on Linux. */
record UserView(ClusterPath path, boolean follow) implements UserDefinedFileAttributeView {
  private static final String PREFIX = "user.";

  @Override
  public String name() {
    return "user";
  }

  @Override
  public List<String> list() throws IOException {
    return path.call(() -> xattrs().list(inode())).stream()
        .filter(name -> name.startsWith(PREFIX))
        .map(name -> name.substring(PREFIX.length()))
        .toList();
  }

  byte[] value(String name) throws IOException {
    return path.call(() -> path.connection().client().getxattr(inode(), PREFIX + name));
  }

  Map<String, byte[]> readAll() throws IOException {
    Map<String, byte[]> values = new TreeMap<>();
    for (String name : list()) {
      values.put(name, value(name));
    }
    return values;
  }

  @Override
  public int size(String name) throws IOException {
    return value(name).length;
  }

  @Override
  public int read(String name, ByteBuffer target) throws IOException {
    byte[] value = value(name);
    if (value.length > target.remaining()) {
      throw Errors.failure(
          path,
          ErrorCode.TOO_LARGE,
          "Attribute " + name + " needs a buffer of size " + value.length);
    }
    target.put(value);
    return value.length;
  }

  @Override
  public int write(String name, ByteBuffer source) throws IOException {
    byte[] value = new byte[source.remaining()];
    source.get(source.position(), value);
    path.run(() -> xattrs().set(inode(), PREFIX + name, value, false, false));
    source.position(source.limit());
    return value.length;
  }

  @Override
  public void delete(String name) throws IOException {
    path.run(() -> xattrs().remove(inode(), PREFIX + name));
  }

  private PosixXattrs xattrs() {
    return path.connection().posix().xattrs();
  }

  private long inode() throws IOException {
    return Lookup.attr(path, follow).inode();
  }
}
