package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.examples.AwaitFile;
import dev.ashlar.examples.Counter;
import dev.ashlar.examples.Overwrite;
import dev.ashlar.examples.PublishTree;
import dev.ashlar.examples.SnapshotTree;
import dev.ashlar.testing.SourceTree;
import java.io.IOException;
import java.io.InputStream;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the programs of {@code examples/} and the manual's Java examples, each in its own JVM. */
@Tag("extended")
final class ExamplesTest {
  private static final String CLASS_PATH = System.getProperty("java.class.path");

  @TempDir Path dir;
  private final List<Process> started = new ArrayList<>();

  @AfterEach
  void stop() {
    started.forEach(Process::destroyForcibly);
  }

  @Test
  void examplesWorkTogether() throws Exception {
    Path tree = dir.resolve("tree");
    Files.writeString(Files.createDirectories(tree.resolve("sub")).resolve("file"), "old text");
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3)) {
      cluster.start();
      String masters = cluster.address();
      Process waiter = start(AwaitFile.class, masters, "/", "site");
      assertEquals("", output(start(PublishTree.class, masters, tree.toString(), "/site")));
      assertEquals("/site exists", output(waiter));
      assertEquals("", output(start(Overwrite.class, masters, "/site/sub/file", "0", "new")));
      assertEquals("new text", cluster.run("cat", "/site/sub/file").mustSucceed().out());
      Process first = start(Counter.class, masters, "/counter");
      Process second = start(Counter.class, masters, "/counter");
      assertEquals(List.of("1", "2"), Stream.of(output(first), output(second)).sorted().toList());
      assertEquals(
          """
          /example
          /example/docs
          /example/docs/plan.txt
          /example/notes.txt
          CHANGED /example/docs/plan.txt
          RENAMED /example/notes.txt -> /example/docs/notes.txt
          first draft
          """
              .lines()
              .toList(),
          output(start(SnapshotTree.class, masters)).lines().sorted().toList());
    }
  }

  /**
   * A Spring Boot jar keeps its libraries off the system class path, where the JDK looks for file
   * systems. The program imports nothing of Ashlar but the operations by path.
   */
  @Test
  void manualWorksUnderAClassLoaderOfItsOwn() throws Exception {
    Files.writeString(dir.resolve("may.pdf"), "report");
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3).empty()) {
      cluster.start();
      List<String> library = javaBlocks("JAVA.md");
      Path source =
          Files.writeString(
              dir.resolve("Manual.java"),
              """
              import static dev.ashlar.files.FileOption.*;
              import static java.nio.charset.StandardCharsets.UTF_8;
              import module java.base;
              import dev.ashlar.files.*;
              public class Manual {
                public static void main(String[] args) throws Exception {
                  if (FileSystemProvider.installedProviders().toString().contains("ashlar")) {
                    throw new AssertionError("the system class loader has the library");
                  }
                  %s
                  %s
                  try (AshlarFiles files = AshlarFiles.connect("127.0.0.1:7420")) {
                    %s
                  }
                }
              }
              """
                  .formatted(
                      javaBlocks("JAVA-NIO.md").getFirst(),
                      library.getFirst(),
                      String.join("", library.subList(1, library.size())))
                  .replace("127.0.0.1:7420", cluster.address()));
      compile(source);
      String launcher = NestedLauncher.class.getName().replace('.', '/') + ".class";
      Path alone = dir.resolve("launcher").resolve(launcher);
      Files.createDirectories(alone.getParent());
      try (InputStream in = NestedLauncher.class.getResourceAsStream("/" + launcher)) {
        Files.copy(in, alone);
      }
      String out =
          output(
              start(
                  dir.resolve("launcher").toString(),
                  NestedLauncher.class,
                  dir + ":" + CLASS_PATH));
      assertTrue(
          out.matches("(?s)REMOVED /projects/site\\n.*hello\\nADDED /projects/deploy.lock.*"), out);
      assertEquals("report", cluster.run("cat", "/reports/may.pdf").mustSucceed().out());
    }
  }

  /** Runs the class Manual from the class path in its argument. */
  static final class NestedLauncher {
    private NestedLauncher() {}

    public static void main(String[] args) throws Exception {
      List<URL> urls = new ArrayList<>();
      for (String entry : args[0].split(":", -1)) {
        urls.add(Path.of(entry).toUri().toURL());
      }
      ClassLoader loader = new URLClassLoader(urls.toArray(new URL[0]));
      Thread.currentThread().setContextClassLoader(loader);
      loader.loadClass("Manual").getMethod("main", String[].class).invoke(null, (Object) args);
    }
  }

  private static List<String> javaBlocks(String page) throws IOException {
    return Pattern.compile("(?ms)^```java\\n(.*?)^```")
        .matcher(Files.readString(SourceTree.ROOT.resolve("docs/use").resolve(page)))
        .results()
        .map(block -> block.group(1))
        .toList();
  }

  private Process start(Class<?> program, String... arguments) throws IOException {
    return start(CLASS_PATH, program, arguments);
  }

  private Process start(String classPath, Class<?> program, String... arguments)
      throws IOException {
    ProcessBuilder builder =
        new ProcessBuilder(
            System.getProperty("java.home") + "/bin/java",
            "-XX:TieredStopAtLevel=1",
            "-cp",
            classPath,
            program.getName());
    builder.command().addAll(List.of(arguments));
    started.add(builder.directory(dir.toFile()).start());
    return started.getLast();
  }

  private static String output(Process process) throws Exception {
    assertTrue(process.waitFor(2, TimeUnit.MINUTES));
    assertEquals(0, process.exitValue(), process.errorReader().readAllAsString());
    return process.inputReader().readAllAsString().strip();
  }

  /** The examples after the first use variables, which stand for the reader's own. */
  @Test
  void examplesWithInodesRun() throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3).empty()) {
      cluster.start();
      List<String> blocks = javaBlocks("JAVA-INODES.md");
      Path source =
          Files.writeString(
              dir.resolve("Inodes.java"),
              """
              import module java.base;
              import dev.ashlar.client.*;
              import dev.ashlar.client.FileReader;
              import dev.ashlar.client.FileWriter;
              import dev.ashlar.protocol.message.*;
              public class Inodes implements Callable<Void> {
                public Void call() throws Exception {
                  %s
                  try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of("127.0.0.1:7420"))) {
                    long bucket = fs.mkdirs("/projects", 0755).inode();
                    fs.mknod(fs.mkdirs("/db", 0755).inode(), "data", 0644, "");
                    Attr previous = fs.mknod(fs.mkdirs("/projects/2026/12", 0755).inode(), "report", 0644, "");
                    ByteBuffer bytes = StandardCharsets.UTF_8.encode("report");
                    ByteBuffer page = ByteBuffer.allocate(4096);
                    byte[] digest = new byte[32];
                    %s
                  }
                  return null;
                }
              }
              """
                  .formatted(blocks.getFirst(), String.join("", blocks.subList(1, blocks.size())))
                  .replace("127.0.0.1:7420", cluster.address()));
      compile(source);
      try (URLClassLoader loader = new URLClassLoader(new URL[] {dir.toUri().toURL()})) {
        var _ = ((Callable<?>) loader.loadClass("Inodes").getConstructor().newInstance()).call();
      }
      try (AshlarFileSystem fs = cluster.connect()) {
        FixtureFiles.expect(
            fs, "projects/.snapshots/monday/2026/12/report", "report".getBytes(UTF_8));
      }
    }
  }

  private static void compile(Path source) {
    assertEquals(
        0,
        ToolProvider.getSystemJavaCompiler()
            .run(null, null, null, "-proc:none", "-cp", CLASS_PATH, source.toString()));
  }
}
