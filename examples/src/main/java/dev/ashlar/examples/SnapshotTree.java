package dev.ashlar.examples;

// @start region=program
import static dev.ashlar.files.FileOption.REPLACE;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.files.AshlarFiles;
import dev.ashlar.files.DirectorySnapshots;
import java.io.IOException;
import java.io.InputStream;

/** Stores a tree, takes a snapshot, changes the tree, lists the changes and restores it. */
public final class SnapshotTree {
  private SnapshotTree() {}

  public static void main(String[] args) throws IOException {
    if (args.length != 1) {
      System.err.println("Usage: SnapshotTree HOST:PORT");
      System.exit(2);
    }
    try (AshlarFiles files = AshlarFiles.connect(args[0])) {
      files.mkdirs("/example/docs");
      files.create("/example/docs/plan.txt", "first draft".getBytes(UTF_8));
      files.create("/example/notes.txt", "call Anna".getBytes(UTF_8));

      DirectorySnapshots snapshots = files.snapshots("/example");
      snapshots.create("monday");

      files.create("/example/docs/plan.txt", "second draft".getBytes(UTF_8), REPLACE);
      files.rename("/example/notes.txt", "/example/docs/notes.txt");
      snapshots.changes("monday", System.out::println); // such as CHANGED /example/docs/plan.txt

      snapshots.restore("monday");
      files.walk("/example").forEach(entry -> System.out.println(entry.path()));
      try (InputStream in = files.open("/example/docs/plan.txt")) {
        in.transferTo(System.out); // first draft
      }
    }
  }
}
// @end
