package dev.ashlar.examples;

import static dev.ashlar.files.FileOption.RECURSIVE;
import static dev.ashlar.files.FileOption.modified;

import dev.ashlar.files.AshlarFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Iterator;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * Uploads a directory under a temporary name and renames it, so readers see all of it or nothing.
 */
public final class PublishTree {
  private PublishTree() {}

  public static void main(String[] args) throws IOException {
    if (args.length != 3) {
      System.err.println("Usage: PublishTree HOST:PORT LOCAL_DIRECTORY /NEW_DIRECTORY");
      System.exit(2);
    }
    Path source = Path.of(args[1]);
    try (AshlarFiles files = AshlarFiles.connect(args[0]);
        Stream<Path> tree = Files.walk(source)) {
      String temporary =
          files.path(args[2]).resolveSibling(".upload-" + UUID.randomUUID()).toString();
      try {
        for (Iterator<Path> paths = tree.iterator(); paths.hasNext(); ) {
          Path local = paths.next();
          String remote = temporary + "/" + source.relativize(local);
          if (Files.isDirectory(local)) {
            files.mkdirs(remote);
          } else {
            Instant time = Files.getLastModifiedTime(local).toInstant();
            files.create(remote, out -> Files.copy(local, out), modified(time));
          }
        }
        files.rename(temporary, args[2]);
      } finally {
        files.delete(temporary, RECURSIVE);
      }
    }
  }
}
