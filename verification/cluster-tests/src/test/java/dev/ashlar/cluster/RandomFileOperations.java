package dev.ashlar.cluster;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardCopyOption.COPY_ATTRIBUTES;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.CopyOption;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.stream.Stream;

/** Seeded operations whose outcomes, as text, must be equal on all file systems. */
final class RandomFileOperations {
  private final Path root;
  private final Random random;
  private final List<Object> log = new ArrayList<>();

  private RandomFileOperations(Path root, long seed) {
    this.root = root;
    this.random = new Random(seed);
  }

  static String onFiles(Path root, long seed) throws Exception {
    RandomFileOperations run = new RandomFileOperations(root, seed);
    run.attempt(run::fileOperation);
    return run.log.toString();
  }

  static String onPaths(Path root, long seed) throws Exception {
    RandomFileOperations run = new RandomFileOperations(root, seed);
    Path a = run.anyPath();
    Path b = run.anyPath();
    Collections.addAll(
        run.log,
        a,
        b,
        a.getParent(),
        a.getFileName(),
        a.getNameCount(),
        a.normalize(),
        a.resolve(b),
        a.startsWith(b),
        a.endsWith(b),
        Integer.signum(a.compareTo(b)));
    run.attempt(() -> a.relativize(b));
    run.attempt(() -> a.subpath(1, 2));
    String glob =
        run.pick(List.of("*", "**/a", "{a,bb}/*", "[!a]?", "/[a-c]**", "\\.*", "{a", "[a"));
    run.attempt(() -> root.getFileSystem().getPathMatcher("glob:" + glob).matches(a));
    return run.log.toString();
  }

  private Path anyPath() {
    return root.getFileSystem()
        .getPath(
            pick(List.of("", "/")),
            Stream.generate(() -> pick(List.of("a", "bb", ".", "..", "", "")))
                .limit(3)
                .toArray(String[]::new));
  }

  static List<String> tree(Path root) throws IOException {
    List<String> lines = new ArrayList<>();
    try (Stream<Path> paths = Files.walk(root)) {
      for (Path path : paths.sorted().toList()) {
        Object content =
            Files.isSymbolicLink(path)
                ? Files.readSymbolicLink(path)
                : Files.isDirectory(path) ? "/" : Arrays.hashCode(Files.readAllBytes(path));
        lines.add(root.relativize(path) + " " + content);
      }
    }
    return lines;
  }

  private void attempt(Callable<?> operation) throws Exception {
    try {
      log.add(operation.call());
    } catch (IOException | IllegalArgumentException | IllegalStateException e) {
      log.add(e.getClass().getSimpleName());
    }
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  /** Never a path through a file: the JDK's exception for that differs between its methods. */
  private Path path() {
    Path top = root.resolve(pick(List.of("a", "b", "c", "d", "e")));
    Path path =
        random.nextInt(3) == 0 && (Files.isDirectory(top) || !Files.exists(top, NOFOLLOW_LINKS))
            ? top.resolve(pick(List.of("a", "b")))
            : top;
    log.add(root.relativize(path));
    return path;
  }

  /**
   * Replaces only a target that the source neither contains nor may need as a link. The JDK deletes
   * such a target and then fails.
   */
  private static CopyOption replacing(Path source, Path target) throws IOException {
    boolean needed =
        Files.isSymbolicLink(target)
            && (Files.isSymbolicLink(source) || Files.isSymbolicLink(source.getParent()));
    boolean contained =
        Files.isDirectory(source)
            && Files.isDirectory(target.getParent())
            && Files.isSameFile(source, target.getParent());
    return needed || contained ? NOFOLLOW_LINKS : REPLACE_EXISTING;
  }

  private byte[] bytes() {
    byte[] bytes = new byte[random.nextInt(3000)];
    random.nextBytes(bytes);
    return bytes;
  }

  private Object fileOperation() throws Exception {
    int operation = random.nextInt(14);
    log.add("operation " + operation);
    Path path = path();
    switch (operation) {
      case 0 -> Files.createDirectory(path);
      case 1 -> Files.write(path, bytes());
      case 2, 3 -> Files.delete(path);
      case 4 -> {
        Path target = path();
        Files.move(path, target, pick(List.of(NOFOLLOW_LINKS, replacing(path, target))));
      }
      case 5 -> {
        Path target = path();
        Files.copy(
            path, target, pick(List.of(NOFOLLOW_LINKS, replacing(path, target), COPY_ATTRIBUTES)));
      }
      case 6 -> Files.createSymbolicLink(path, path().getFileName());
      case 7 -> Files.createLink(path, path());
      case 8 -> log.add(root.relativize(path.toRealPath()));
      case 9 -> {
        Files.setAttribute(
            path,
            "posix:permissions",
            PosixFilePermissions.fromString(pick(List.of("rwxr-x---", "rwx-w-r--"))));
        Files.setLastModifiedTime(path, FileTime.fromMillis(random.nextLong(1L << 40)));
        log.add(PosixFilePermissions.toString(Files.getPosixFilePermissions(path)));
        log.add(new TreeMap<>(Files.readAttributes(path, "lastModifiedTime,isDirectory")));
      }
      case 10 -> log.add(tree(root));
      default -> {
        try (FileChannel channel =
            FileChannel.open(
                path,
                pick(
                    List.of(
                        Set.of(READ, WRITE),
                        Set.of(READ, WRITE, CREATE),
                        Set.of(WRITE, CREATE_NEW),
                        Set.of(APPEND, CREATE))))) {
          for (int i = 0; i < 8; i++) {
            attempt(() -> channelOperation(channel));
            log.add(channel.position() + "/" + channel.size());
          }
        }
      }
    }
    return "done";
  }

  private Object channelOperation(FileChannel channel) throws IOException {
    ByteBuffer buffer = ByteBuffer.wrap(bytes());
    long offset = random.nextInt(6000);
    long result =
        switch (random.nextInt(7)) {
          case 0 -> channel.write(buffer);
          case 1 -> channel.write(buffer, offset);
          case 2 -> channel.read(buffer, offset);
          case 3 -> channel.read(new ByteBuffer[] {ByteBuffer.allocate(9), buffer});
          case 4 -> channel.truncate(offset).size();
          case 5 ->
              channel.transferTo(offset, 900, Channels.newChannel(OutputStream.nullOutputStream()));
          default -> channel.position(offset).position();
        };
    return result + ":" + buffer.flip().hashCode();
  }
}
