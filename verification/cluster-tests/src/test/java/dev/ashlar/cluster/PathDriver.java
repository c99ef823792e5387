package dev.ashlar.cluster;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.ashlar.cluster.TreeOperation.Kind;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.EnumSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/** Drives a mount or the java.nio file system. */
@NullMarked
record PathDriver(Path root, Closeable connection) implements TreeDriver {
  @Override
  public Set<Kind> kinds() {
    Set<Kind> kinds = EnumSet.range(Kind.READ, Kind.DELETE);
    kinds.removeAll(Set.of(Kind.PUT, Kind.PUT_OBJECT, Kind.PUT_BELOW));
    return kinds;
  }

  private Path resolve(String path) {
    return root.getFileSystem().getPath(root + path);
  }

  @Override
  public void apply(TreeOperation op) throws IOException {
    Path path = resolve(op.path());
    switch (op.kind()) {
      case READ -> read(op.path());
      case MKDIR -> Files.createDirectory(path);
      case CREATE -> write(path, 0, op.data(), CREATE_NEW);
      case APPEND -> write(path, 0, op.data(), APPEND);
      case OVERWRITE -> write(path, op.number(), op.data(), WRITE);
      case TRUNCATE -> {
        try (FileChannel file = FileChannel.open(path, WRITE)) {
          file.truncate(op.number());
        }
      }
      case CHOWN ->
          Files.setOwner(
              path,
              path.getFileSystem()
                  .getUserPrincipalLookupService()
                  .lookupPrincipalByName("" + op.number()));
      case RENAME -> Files.move(path, resolve(op.target()), StandardCopyOption.ATOMIC_MOVE);
      case CLONE -> Files.copy(path, resolve(op.target()));
      case DELETE -> Files.delete(path);
      default -> throw new AssertionError(op);
    }
  }

  private static void write(Path path, int offset, byte[] data, OpenOption how) throws IOException {
    try (FileChannel file = FileChannel.open(path, WRITE, how)) {
      file.position(offset).write(ByteBuffer.wrap(data));
    }
  }

  @Override
  public Map<String, Long> list(String directory) throws IOException {
    Map<String, Long> sizes = new TreeMap<>();
    try (Stream<Path> tree = Files.walk(resolve(directory))) {
      for (Path path : tree.skip(1).toList()) {
        sizes.put(
            "/" + root.relativize(path), Files.isDirectory(path) ? NO_SIZE : Files.size(path));
      }
    }
    return sizes;
  }

  @Override
  public byte[] read(String path) throws IOException {
    return Files.readAllBytes(resolve(path));
  }

  @Override
  public void close() throws IOException {
    connection.close();
  }
}
