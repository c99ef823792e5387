package dev.ashlar.cli.transfer;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.LocalPaths;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.TestTerminal;
import dev.ashlar.cli.remote.Destination;
import dev.ashlar.cli.remote.FakeRemote;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class PutTest {
  @TempDir Path dir;
  private final FakeRemote remote = new FakeRemote();
  private final List<String> errors = new CopyOnWriteArrayList<>();
  private final Tasks tasks = new Tasks(4, errors::add);
  private Path file;

  @BeforeEach
  void makeFile() throws IOException {
    file = Files.writeString(dir.resolve("ä file"), "hello");
  }

  private void put(boolean recursive, String to, Path... sources) throws IOException {
    put(recursive, to, Stream.of(sources).map(Path::toString).toList());
  }

  private void put(boolean recursive, String to, List<String> sources) throws IOException {
    try (Progress progress = Progress.start("put", TestTerminal.create().terminal())) {
      new Put(remote, tasks, 2, progress, StageOptions.DEFAULT)
          .copy(sources, Destination.of(remote, to, !recursive), recursive);
    }
  }

  @Test
  void copiesAFileToANewName() throws IOException {
    put(false, "new", file);
    assertEquals("hello", remote.text("/new"));
  }

  @Test
  void copiesAFileIntoADirectory() throws IOException {
    remote.mkdir(Attr.ROOT, "d", 0755);
    put(false, "/d/", file);
    assertEquals("hello", remote.text("/d/ä file"));
  }

  @Test
  void anExistingFileIsReplaced() throws IOException {
    put(false, "/x", file);
    Files.writeString(file, "other");
    put(false, "/x", file);
    assertEquals("other", remote.text("/x"));
  }

  @Test
  void aFailedPutLeavesTheOldContent() throws IOException {
    put(false, "/x", file);
    remote.failCommit("x", new AshlarException(ErrorCode.NO_SPACE, "injected failure"));
    Files.writeString(file, "other");
    put(false, "/x", file);
    assertEquals("hello", remote.text("/x"));
    assertEquals(1, tasks.failures());
    assertTrue(errors.getFirst().contains("injected failure"), errors::toString);
  }

  /**
   * The commit fails because disks were lost, or because the lease expired while the masters were
   * paused.
   */
  @ParameterizedTest
  @EnumSource(names = {"CONFLICT", "LEASE_LOST"})
  void putIsRetriedAfterARejectedCommit(ErrorCode code) throws IOException {
    remote.failCommit("x", new AshlarException(code, "injected rejection"));
    put(false, "/x", file);
    assertEquals("hello", remote.text("/x"));
    assertEquals(0, tasks.failures());
  }

  @Test
  void parentDirectoryMustExist() {
    FailedException e = assertThrows(FailedException.class, () -> put(false, "/no/such", file));
    assertTrue(String.valueOf(e.getMessage()).contains("mkdir -p /no"), e::getMessage);
  }

  @Test
  void trailingSlashRequiresADirectory() throws IOException {
    put(false, "/new/", file);
    assertEquals(1, tasks.failures());
    assertNull(remote.text("/new"));
  }

  @Test
  void fileNeverReplacesADirectory() throws IOException {
    Attr d = remote.mkdir(Attr.ROOT, "d", 0755);
    remote.mkdir(d.inode(), "ä file", 0755);
    put(false, "/d", file);
    assertEquals(1, tasks.failures());
    assertTrue(errors.getFirst().contains("is a directory"), errors::toString);
  }

  @Test
  void directoryRequiresTheRecursiveOption() throws IOException {
    put(false, "/d", dir);
    assertEquals(1, tasks.failures());
    assertTrue(errors.getFirst().contains("put -r"), errors::toString);
  }

  @Test
  void aTreeKeepsItsModesTimesAndLinks() throws IOException {
    Path tree = Files.createDirectories(dir.resolve("tree/sub"));
    Path inner = Files.writeString(tree.resolve("run"), "#!");
    Files.setPosixFilePermissions(inner, PosixFilePermissions.fromString("rwxr-x---"));
    Files.setLastModifiedTime(inner, FileTime.fromMillis(1_000_000_007_000L));
    Files.createSymbolicLink(tree.resolve("link"), Path.of("run"));
    Files.setLastModifiedTime(tree, FileTime.fromMillis(1_100_000_000_000L));
    put(true, "/", dir.resolve("tree"));
    assertEquals(0, tasks.failures(), errors::toString);
    assertEquals("#!", remote.text("/tree/sub/run"));
    assertEquals("#!", remote.text("/tree/sub/link"));
    Attr a = remote.resolve("/tree/sub/run", true).attr();
    assertEquals(0750, a.mode());
    assertEquals(1_000_000_007_000_000_000L, a.modifiedNs());
    assertEquals(1_100_000_000_000_000_000L, remote.resolve("/tree/sub", true).attr().modifiedNs());
  }

  @Test
  void aTreeMergesIntoAnExistingOne() throws IOException {
    Files.createDirectories(dir.resolve("t"));
    Files.writeString(dir.resolve("t/one"), "1");
    put(true, "/", dir.resolve("t"));
    Files.delete(dir.resolve("t/one"));
    Files.writeString(dir.resolve("t/two"), "2");
    Files.createSymbolicLink(dir.resolve("t/three"), Path.of("two"));
    put(true, "/", dir.resolve("t"));
    put(true, "/", dir.resolve("t"));
    assertEquals(0, tasks.failures(), errors::toString);
    assertEquals("1", remote.text("/t/one"));
    assertEquals("2", remote.text("/t/two"));
    assertEquals("2", remote.text("/t/three"));
  }

  /** Otherwise both would be reported as copied, although one was overwritten. */
  @Test
  void sourcesWithTheSameNameDoNotOverwriteEachOther() throws IOException {
    remote.mkdir(Attr.ROOT, "d", 0755);
    Path first = Files.writeString(Files.createDirectory(dir.resolve("a")).resolve("x"), "first");
    Path second = Files.writeString(Files.createDirectory(dir.resolve("b")).resolve("x"), "second");
    put(false, "/d", first, second, file);
    assertEquals(1, tasks.failures());
    assertTrue(errors.getFirst().contains("/d/x"), errors::toString);
    assertEquals("first", remote.text("/d/x"));
    assertEquals("hello", remote.text("/d/ä file"));
  }

  @Test
  void treesOfTheSameNameMergeExceptForConflicts() throws IOException {
    for (String tree : List.of("a", "b")) {
      Path t = Files.createDirectories(dir.resolve(tree).resolve("t"));
      Files.writeString(t.resolve("both"), tree);
      Files.writeString(t.resolve("only " + tree), tree);
    }
    put(true, "/", dir.resolve("a/t"), dir.resolve("b/t"));
    assertEquals(1, tasks.failures(), errors::toString);
    assertEquals("a", remote.text("/t/both"));
    assertEquals("a", remote.text("/t/only a"));
    assertEquals("b", remote.text("/t/only b"));
    put(true, "/", dir.resolve("b/t"));
    assertEquals(1, tasks.failures(), errors::toString);
    assertEquals("b", remote.text("/t/both"));
  }

  /** A directory's entries can also collide with another source. */
  @Test
  void theContentsOfADirectoryDoNotReplaceAnotherSource() throws IOException {
    Path a = Files.createDirectory(dir.resolve("a"));
    Files.writeString(a.resolve("ä file"), "other");
    put(true, "/", file, a.resolve("."));
    assertEquals(1, tasks.failures(), errors::toString);
    assertEquals("hello", remote.text("/ä file"));
  }

  /** Otherwise the second source would be written to the target of the first source's link. */
  @Test
  void nothingIsWrittenThroughALinkOfAnotherSource() throws IOException {
    remote.mkdir(Attr.ROOT, "elsewhere", 0755);
    Path link = Files.createDirectories(dir.resolve("a/t")).resolve("x");
    Files.createSymbolicLink(link, Path.of("/elsewhere"));
    Files.writeString(Files.createDirectories(dir.resolve("b/t/x")).resolve("f"), "second");
    put(true, "/", dir.resolve("a/t"), dir.resolve("b/t"));
    assertEquals(1, tasks.failures(), errors::toString);
    assertNull(remote.text("/elsewhere/f"));
  }

  @Test
  void namesAndLinkTargetsNeedNotBeUtf8() throws IOException, InterruptedException {
    Path tree = Files.createDirectory(dir.resolve("tree"));
    String script =
        "n=$(printf 'caf\\351 +'); mkdir \"$n\"; printf text >\"$n/$n\"; ln -s \"$n\" link";
    assertEquals(
        0,
        new ProcessBuilder("sh", "-c", script)
            .directory(tree.toFile())
            .inheritIO()
            .start()
            .waitFor());
    put(true, "/", tree);
    String name = FileNames.fromBytes("caf\u00e9 +".getBytes(StandardCharsets.ISO_8859_1));
    assertEquals(0, tasks.failures(), errors::toString);
    assertEquals("text", remote.text("/tree/" + name + "/" + name));
    assertEquals(name, remote.readlink(remote.resolve("/tree/link", false).attr().inode()));
    assertEquals("text", Files.readString(tree.resolve(LocalPaths.of(name + "/" + name))));
  }

  @Test
  void fileIsWrittenThroughALinkAtTheDestination() throws IOException {
    put(false, "/real", file);
    remote.symlink(Attr.ROOT, "link", "real");
    Files.writeString(file, "through");
    put(false, "/link", file);
    assertEquals("through", remote.text("/real"));
    assertEquals("real", remote.readlink(remote.resolve("/link", false).attr().inode()));
  }

  /** Links stored by an earlier put must not redirect the writes of a later one. */
  @Test
  void aTreeIsNotWrittenThroughLinksInTheCluster() throws IOException {
    Path tree = Files.createDirectory(dir.resolve("t"));
    Files.writeString(tree.resolve("a"), "a");
    Files.writeString(Files.createDirectory(tree.resolve("v1")).resolve("f"), "old");
    Path link = Files.createSymbolicLink(tree.resolve("link"), Path.of("a"));
    Path current = Files.createSymbolicLink(tree.resolve("current"), Path.of("v1"));
    put(true, "/", tree);
    assertEquals(0, tasks.failures(), errors::toString);
    Files.delete(link);
    Files.writeString(link, "file");
    Files.delete(current);
    Files.writeString(Files.createDirectory(current).resolve("f"), "new");
    put(true, "/", tree);
    assertEquals("a", remote.text("/t/a"));
    assertEquals("file", remote.text("/t/link"));
    assertEquals("old", remote.text("/t/v1/f"));
    assertEquals(1, tasks.failures(), errors::toString);
    assertTrue(errors.getFirst().contains("/t/current is in the way"), errors::toString);
    put(false, "/t", tree.resolve("link"));
    assertEquals("a", remote.text("/t/a"));
  }

  /** Replacing a link is the usual way to switch versions. */
  @Test
  void linkReplacesALinkButNotItsTarget() throws IOException {
    put(false, "/v1", file);
    remote.symlink(Attr.ROOT, "latest", "v1");
    put(true, "/latest", Files.createSymbolicLink(dir.resolve("latest"), Path.of("v2")));
    assertEquals(0, tasks.failures(), errors::toString);
    assertEquals("hello", remote.text("/v1"));
    assertEquals("v2", remote.readlink(remote.resolve("/latest", false).attr().inode()));
  }

  /** As with cp, a trailing slash follows the link. */
  @Test
  void trailingSlashFollowsALink() throws IOException {
    Path tree = Files.createDirectory(dir.resolve("t"));
    Files.writeString(tree.resolve("x"), "x");
    Files.createSymbolicLink(dir.resolve("link"), tree);
    Files.createSymbolicLink(dir.resolve("to file"), file);
    put(true, "/", List.of(dir + "/link/", dir + "/to file/"));
    assertEquals("x", remote.text("/link/x"));
    assertTrue(remote.resolve("/link", false).attr().isDirectory());
    assertEquals(1, tasks.failures(), errors::toString);
    assertTrue(errors.getFirst().contains("not a directory"), errors::toString);
  }

  @Test
  void existingDirectoriesGetTheirTimeAndOnlyTheRightsThatBothGive() throws IOException {
    Path tree = Files.createDirectories(dir.resolve("t/sub"));
    Files.setPosixFilePermissions(tree, PosixFilePermissions.fromString("rwxr-xr-x"));
    Files.setLastModifiedTime(tree, FileTime.fromMillis(1_100_000_000_000L));
    remote.mkdir(remote.mkdir(Attr.ROOT, "t", 0700).inode(), "sub", 0770);
    put(true, "/", dir.resolve("t"));
    assertEquals(0, tasks.failures(), errors::toString);
    Attr sub = remote.resolve("/t/sub", true).attr();
    assertEquals(0750, sub.mode());
    assertEquals(1_100_000_000_000_000_000L, sub.modifiedNs());
  }

  @Test
  void danglingLinkIsRefusedAsTarget() throws IOException {
    remote.symlink(Attr.ROOT, "link", "nowhere");
    assertThrows(FailedException.class, () -> put(false, "/link", file));
  }

  @Test
  void stopsWhenTheClusterIsUnreachable() throws IOException {
    Files.createDirectories(dir.resolve("many"));
    for (int i = 0; i < 500; i++) {
      Files.writeString(dir.resolve("many/" + i), "x");
      remote.failCommit("" + i, new AshlarException(ErrorCode.UNAVAILABLE, "No master"));
    }
    put(true, "/", dir.resolve("many"));
    assertTrue(tasks.stopped());
    assertEquals(1, errors.size(), errors::toString);
  }
}
