package dev.ashlar.launcher.demo;

import dev.ashlar.launcher.local.ClusterDirectory;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.DigestOutputStream;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/** The demo's input, taken from this machine: one large file and a tree of small ones. */
record DemoFiles(Path big, Path tree) {
  private static final Set<String> LEFT_OUT = Set.of("target", ".git", ClusterDirectory.DEFAULT);

  /**
   * Builds the tree below {@code at} from the JDK's text files and, in a checkout, Ashlar's
   * sources. The parent of {@code at} is never created, because an interrupted demo removes it.
   */
  static DemoFiles gather(Path at) throws IOException {
    Path jdk = Path.of(System.getProperty("java.home"));
    Path tree = Files.createDirectory(Files.createDirectory(at).resolve("tree"));
    Path jdkCopy = Files.createDirectory(tree.resolve("jdk"));
    for (String part : List.of("legal", "include", "conf")) {
      if (Files.isDirectory(jdk.resolve(part))) {
        copy(jdk.resolve(part), jdkCopy.resolve(part));
      }
    }
    String sources = System.getProperty("ashlar.root", "");
    if (!sources.isEmpty() && Files.isRegularFile(Path.of(sources, "pom.xml"))) {
      copy(Path.of(sources), tree.resolve("ashlar"));
    }
    return new DemoFiles(jdk.resolve("lib").resolve("modules"), tree);
  }

  private static void copy(Path from, Path to) throws IOException {
    if (Files.isRegularFile(from) || Files.isSymbolicLink(from)) {
      Files.copy(from, to, StandardCopyOption.COPY_ATTRIBUTES, LinkOption.NOFOLLOW_LINKS);
    } else if (Files.isDirectory(from) && !LEFT_OUT.contains(String.valueOf(from.getFileName()))) {
      Files.createDirectory(to);
      try (DirectoryStream<Path> entries = Files.newDirectoryStream(from)) {
        for (Path entry : entries) {
          copy(entry, to.resolve(entry.getFileName()));
        }
      }
    }
  }

  /** SHA-256 of every file below a directory, or the target of a symbolic link, by path. */
  static Map<String, String> digests(Path root) throws IOException {
    Map<String, String> digests = new TreeMap<>();
    try (Stream<Path> files = Files.walk(root)) {
      for (Path file : (Iterable<Path>) files::iterator) {
        if (Files.isSymbolicLink(file)) {
          digests.put(root.relativize(file).toString(), "-> " + Files.readSymbolicLink(file));
        } else if (Files.isRegularFile(file)) {
          digests.put(root.relativize(file).toString(), sha256(file));
        }
      }
    }
    return digests;
  }

  static String sha256(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      MessageDigest digest = MessageDigest.getInstance("SHA-256");
      in.transferTo(new DigestOutputStream(OutputStream.nullOutputStream(), digest));
      return HexFormat.of().formatHex(digest.digest());
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("Every JDK has SHA-256", e);
    }
  }

  /** Bytes of all files below a directory. */
  static long bytes(Path root) throws IOException {
    try (Stream<Path> files = Files.walk(root)) {
      return files
          .filter(f -> Files.isRegularFile(f, LinkOption.NOFOLLOW_LINKS))
          .mapToLong(f -> f.toFile().length())
          .sum();
    }
  }
}
