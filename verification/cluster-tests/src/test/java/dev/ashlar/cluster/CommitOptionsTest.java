package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.CommitOptions;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the commit options of small and large puts: parent creation, extended attributes and
 * conditions.
 */
@Tag("extended")
@ExtendWith(SharedCluster.class)
final class CommitOptionsTest {
  private static AshlarFileSystem fs;

  @BeforeAll
  static void start(LocalCluster cluster) throws IOException {
    fs = cluster.connect();
  }

  @AfterAll
  static void stop() {
    fs.close();
  }

  private static Attr put(String path, int size, CommitOptions options) throws AshlarException {
    try (FileWriter writer = fs.stageBelow(Attr.ROOT, path, StageOptions.DEFAULT)) {
      writer.write(ByteBuffer.wrap(FixtureFiles.bytes(size, size)));
      return writer.commit(options);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1_000, 300_000})
  void aFileInheritsThePolicyOfItsDeepestDirectory(int size) throws Exception {
    long mirrored = fs.mkdirs("/inherit" + size + "/mirrored", 0755).inode();
    fs.setxattr(
        mirrored, "ashlar.policy", "mirror-2".getBytes(StandardCharsets.UTF_8), false, false);
    CommitOptions options =
        CommitOptions.DEFAULT.withXattr("user.etag", new byte[] {5}).withDirectoryMode(0700);
    Attr plain = put("inherit" + size + "/a/f", size, options);
    Attr file = put("inherit" + size + "/mirrored/a/b/f", size, options);

    assertEquals(file, fs.resolve("/inherit" + size + "/mirrored/a/b/f").attr());
    assertEquals(fs.getattr(mirrored).policy(), file.policy());
    assertNotEquals(plain.policy(), file.policy());
    assertEquals(0700, fs.lookup(mirrored, "a").mode());
    assertArrayEquals(new byte[] {5}, fs.getxattr(file.inode(), "user.etag"));
    try (FileReader reader = fs.reader(file.inode())) {
      ByteBuffer read = ByteBuffer.allocate(size);
      reader.read(0, read);
      assertArrayEquals(FixtureFiles.bytes(size, size), read.array());
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1_000, 300_000})
  void oneOfSeveralConditionalPutsWins(int size) throws Exception {
    String path = "race/" + size;
    CommitOptions unchanged =
        CommitOptions.DEFAULT.ifUnchanged(put(path, 1, CommitOptions.DEFAULT));
    Callable<String> racer =
        () -> {
          try {
            put(path, size, unchanged);
            return "won";
          } catch (AshlarException e) {
            return e.code().name();
          }
        };
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      assertEquals(
          Map.of("won", 1L, "EXISTS", 7L),
          threads.invokeAll(Collections.nCopies(8, racer)).stream()
              .collect(Collectors.groupingBy(Future::resultNow, Collectors.counting())));
    }
  }

  @Test
  @Timeout(60)
  void aWriteThatIsOnlyInAJournalCountsAsAChange() throws Exception {
    try (FileHandle file = fs.create(Attr.ROOT, "journaled", 0644, true, "")) {
      Attr committed;
      do {
        fs.append(file, ByteBuffer.allocate(10));
        fs.force(file);
        committed = fs.internal().usage(file.inode()).attr();
      } while (committed.size() == file.size());
      CommitOptions unchanged = CommitOptions.DEFAULT.ifUnchanged(committed);
      assertEquals(
          ErrorCode.EXISTS,
          assertThrows(AshlarException.class, () -> put("journaled", 5, unchanged)).code());
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "/a", "a/", "a//b", "../a", "a/./b"})
  void absoluteOrUnnormalizedPathIsRejectedBeforeWriting(String path) {
    AshlarException e =
        assertThrows(
            AshlarException.class, () -> fs.stageBelow(Attr.ROOT, path, StageOptions.DEFAULT));
    assertEquals(ErrorCode.INVALID, e.code());
    assertTrue(e.getMessage().startsWith("'" + path + "' is not"), e::getMessage);
  }
}
