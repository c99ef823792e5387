package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.Program;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.command.ClientCommands;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.torture.OverwriteWorker;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.RandomAccessFile;
import java.nio.channels.Channels;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Holes, clones and policy changes through the command line, on a single-process cluster. */
@Tag("extended")
@ExtendWith(SharedCluster.class)
class FileCommandsTest {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static String address;
  private static AshlarFileSystem fs;
  @TempDir Path dir;

  @BeforeAll
  static void start(LocalCluster cluster) throws IOException {
    address = cluster.address();
    fs = cluster.connect();
  }

  @AfterAll
  static void stop() throws IOException {
    fs.close();
  }

  /** Runs a command in this process and returns its output and errors. */
  private static String run(int exitCode, Object... arguments) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    PrintStream out = new PrintStream(bytes, true, UTF_8);
    Terminal terminal =
        new Terminal(
            InputStream.nullInputStream(),
            out,
            Channels.newChannel(bytes),
            out,
            false,
            false,
            Map.of("ASHLAR_CLUSTER", address));
    int code =
        new Program(ClientCommands.sections(), terminal, "test")
            .run(Stream.of(arguments).map(Object::toString).toArray(String[]::new));
    assertEquals(exitCode, code, () -> bytes.toString(UTF_8));
    return bytes.toString(UTF_8);
  }

  /** A file with a hole before, between and after its runs of data. */
  private Path sparse(String name, int runs, int runBytes) throws IOException {
    Path path = dir.resolve(name);
    Random random = new Random(runs);
    byte[] data = new byte[runBytes];
    try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
      file.setLength((runs + 2L) * runBytes * 8);
      for (long i = 1; i <= runs; i++) {
        random.nextBytes(data);
        file.seek(i * runBytes * 8);
        file.write(data);
      }
    }
    return path;
  }

  private static long allocated(Path file) {
    return 512
        * Long.parseLong(
            Shell.run(LIMIT, List.of("stat", "-c%b", file.toString())).mustSucceed().out().strip());
  }

  private Path assertContent(Path expected, String remote) throws IOException {
    Path back = dir.resolve("back");
    run(0, "get", remote, back);
    assertEquals(-1, Files.mismatch(expected, back));
    return back;
  }

  private static Set<String> statField(String path, String field) {
    return Pattern.compile('"' + field + "\":\"?([^\",]+)")
        .matcher(run(0, "stat", "--json", path))
        .results()
        .map(m -> m.group(1))
        .collect(Collectors.toSet());
  }

  @ParameterizedTest
  @CsvSource({"0, 1048576", "1, 4096", "3, 1048576", "1100, 4096"})
  void putAndGetKeepHoles(int runs, int runBytes) throws IOException {
    Path source = sparse("image", runs, runBytes);
    String remote = "/sparse-" + runs;
    run(0, "put", source, remote);
    long limit = allocated(source) + (128 << 10);
    assertTrue(fs.allocatedBytes(fs.resolve(remote).attr().inode()) <= limit);
    assertTrue(allocated(assertContent(source, remote)) <= limit);
  }

  @Test
  void aCopySharesChunksAndOutlivesItsSource() throws IOException {
    Path source = Files.setLastModifiedTime(sparse("f", 2, 1 << 20), FileTime.fromMillis(0));
    run(0, "mkdir", "--policy", "mirror-2", "/original");
    run(0, "put", "-r", source, "/original");
    run(0, "cp", "-r", "/original", "/copy");
    assertFalse(statField("/copy/f", "id").isEmpty());
    assertEquals(statField("/original/f", "id"), statField("/copy/f", "id"));
    assertEquals(Set.of("mirror-2"), statField("/copy", "policy"));
    assertEquals(Set.of("1970-01-01T00:00:00Z"), statField("/copy/f", "modified"));
    run(0, "rm", "-r", "/original");
    assertContent(source, "/copy/f");
  }

  @Test
  void policySetReencodesATreeAndResumes() throws IOException {
    Path large = sparse("large", 2, 1 << 20);
    Path small = Files.writeString(dir.resolve("small"), "small");
    run(0, "mkdir", "-p", "--policy", "xor-2-1", "/tree/sub");
    run(0, "put", large, small, "/tree/sub");
    run(0, "put", large, "/tree/interrupted");
    run(0, "cp", "/tree/sub/large", "/tree/clone");
    run(0, "cp", "/tree/sub/large", "/outside");
    Set<String> modified = statField("/tree/clone", "modified");
    fs.setPolicy(fs.resolve("/tree/interrupted").attr().inode(), "mirror-3");

    assertEquals("4 files now use mirror-3.\n", run(0, "policy", "set", "-r", "/tree", "mirror-3"));
    for (String name : List.of("", "sub", "sub/large", "sub/small", "interrupted", "clone")) {
      assertEquals(Set.of("mirror-3"), statField("/tree/" + name, "policy"), name);
    }
    assertEquals(Set.of("xor-2-1"), statField("/outside", "policy"));
    assertEquals(modified, statField("/tree/clone", "modified"));
    assertEquals(
        statField("/outside", "allocatedBytes"), statField("/tree/clone", "allocatedBytes"));
    assertContent(large, "/tree/clone");
    assertContent(small, "/tree/sub/small");

    Set<String> chunks = statField("/tree/sub/large", "id");
    run(0, "policy", "set", "-r", "/tree", "mirror-3");
    assertEquals(chunks, statField("/tree/clone", "id"));
  }

  @Test
  void aPolicyThatDoesNotFitTheClusterChangesNothing() throws IOException {
    run(0, "mkdir", "/narrow");
    run(0, "put", Files.writeString(dir.resolve("f"), "x"), "/narrow");
    String error = run(1, "policy", "set", "-r", "/narrow", "rs-10-4");
    assertEquals(1, error.lines().count(), error);
    run(2, "policy", "set", "/narrow/f", "raid5");
    assertEquals(Set.of("null"), statField("/narrow", "policy"));
    assertEquals(Set.of("rs-2-1"), statField("/narrow/f", "policy"));
  }

  @Test
  @Tag("slow")
  void overwriteWorkerAcceptsACorrectClusterAndDetectsAChange() throws IOException {
    try (OverwriteWorker worker = new OverwriteWorker(address, "/model", 1, new AtomicLong())) {
      for (int i = 0; i < Integer.getInteger("ashlar.steps", 500); i++) {
        worker.step();
      }
      assertEquals(0, worker.unknown());
      worker.verifyAll();
      String victim =
          fs.stream(fs.resolve("/model").attr().inode()).findFirst().orElseThrow().name();
      run(0, "put", Files.writeString(dir.resolve("f"), "x"), "/model/" + victim);
      assertThrows(AssertionError.class, worker::verifyAll);
    }
  }

  @Test
  void gatewayWithoutCredentialsDoesNotOpenALoopbackClusterToTheNetwork(LocalCluster cluster) {
    // The master has this port, so the gateway could not listen even without the refusal.
    String port = address.substring(address.lastIndexOf(':'));
    Shell.Result refused = cluster.run("nbd", "--listen", "0.0.0.0" + port);
    assertTrue(refused.err().contains("without credentials"), refused.err());
    Shell.Result allowed = cluster.run("nbd", "--listen", "0.0.0.0" + port, "--insecure");
    assertTrue(allowed.err().contains("Cannot listen"), allowed.err());
  }

  @Test
  void listsOfChangesEscapeNamesOrEndThemWithNul() throws IOException {
    Files.writeString(dir.resolve("a\nb"), "x");
    fs.mkdirs("/names", 0755);
    run(0, "snapshot", "create", "/names@empty");
    assertTrue(run(0, "sync", "-n", dir + "/", "/names").contains("a\\u000ab\n"));
    assertTrue(run(0, "sync", "-v0", dir + "/", "/names").contains("a\nb\0"));
    assertTrue(run(0, "snapshot", "diff", "/names@empty").contains("/names/a\\u000ab\n"));
    assertTrue(run(0, "snapshot", "diff", "-0", "/names@empty").contains("/names/a\nb\0"));
    run(2, "ls", "-0", "--json", "/names");
  }
}
