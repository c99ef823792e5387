package dev.ashlar.examples;

import java.io.IOException;
import java.net.URI;
import java.nio.file.FileSystem;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * Uploads a directory under a temporary name and renames it, so readers see all of it or nothing.
 */
public final class PublishTree {
  private PublishTree() {}

  public static void main(String[] args) throws IOException {
    if (args.length != 2) {
      System.err.println("Usage: PublishTree LOCAL_DIRECTORY ashlar://HOST:PORT/NEW_DIRECTORY");
      System.exit(2);
    }
    Path source = Path.of(args[0]);
    Path target = Path.of(URI.create(args[1]));
    Path temporary = target.resolveSibling(".upload-" + UUID.randomUUID());
    try (FileSystem _ = target.getFileSystem();
        Stream<Path> tree = Files.walk(source)) {
      for (Path path : tree.toList()) {
        Files.copy(path, temporary.resolve(source.relativize(path).toString()));
      }
      Files.move(temporary, target, StandardCopyOption.ATOMIC_MOVE);
    }
  }
}
