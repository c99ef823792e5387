package dev.ashlar.cli.transfer;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.cli.Progress;
import dev.ashlar.cli.TestTerminal;
import dev.ashlar.cli.remote.FakeRemote;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class GetTest {
  @TempDir Path dir;
  private final FakeRemote remote = new FakeRemote();
  private final List<String> errors = new CopyOnWriteArrayList<>();
  private final Tasks tasks = new Tasks(4, errors::add);

  @BeforeEach
  void store() throws IOException {
    file(Attr.ROOT, "f", "hello");
  }

  private Attr file(long parent, String name, String text) throws IOException {
    try (FileWriter w = remote.stage(parent, name, StageOptions.DEFAULT)) {
      w.write(ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)));
      return w.commit();
    }
  }

  private void get(boolean recursive, Path to, String... sources) throws IOException {
    try (Progress progress = Progress.start("get", TestTerminal.create().terminal());
        Get get = new Get(remote, tasks, progress)) {
      get.copy(List.of(sources), LocalDestination.of(to.toString()), recursive);
    }
  }

  private List<String> names(Path directory) throws IOException {
    try (Stream<Path> all = Files.list(directory)) {
      return all.map(p -> String.valueOf(p.getFileName())).sorted().toList();
    }
  }

  @Test
  void copiesAFileToANewName() throws IOException {
    get(false, dir.resolve("x"), "/f");
    assertEquals("hello", Files.readString(dir.resolve("x")));
    assertEquals(List.of("x"), names(dir));
  }

  @Test
  void copiesAFileIntoADirectory() throws IOException {
    get(false, dir, "f");
    assertEquals("hello", Files.readString(dir.resolve("f")));
  }

  @Test
  void failedReadKeepsTheOldFileAndLeavesNoTemporaryFile() throws IOException {
    Files.writeString(dir.resolve("f"), "old");
    remote.truncateContent("/f", 3);
    get(false, dir, "/f");
    assertEquals(1, tasks.failures());
    assertEquals("old", Files.readString(dir.resolve("f")));
    assertEquals(List.of("f"), names(dir));
  }

  @Test
  void aReplacedFileKeepsItsMode() throws IOException {
    Path target = Files.writeString(dir.resolve("f"), "old");
    Files.setPosixFilePermissions(target, PosixFilePermissions.fromString("rw-------"));
    get(false, dir, "/f");
    assertEquals("hello", Files.readString(target));
    assertEquals("rw-------", PosixFilePermissions.toString(Files.getPosixFilePermissions(target)));
  }

  @Test
  void aFileIsWrittenThroughALocalLink() throws IOException {
    Path real = Files.writeString(dir.resolve("real"), "old");
    Files.createSymbolicLink(dir.resolve("link"), Path.of("real"));
    get(false, dir.resolve("link"), "/f");
    assertEquals("hello", Files.readString(real));
    assertTrue(Files.isSymbolicLink(dir.resolve("link")));
  }

  @Test
  void deviceIsWrittenInPlace() throws IOException {
    get(false, Path.of("/dev/null"), "/f");
    assertEquals(0, tasks.failures(), errors::toString);
    assertFalse(Files.isRegularFile(Path.of("/dev/null")));
  }

  /**
   * Files in /dev/shm are regular files, so a path below /dev must not be assumed to be a device.
   */
  @Test
  void regularFileBelowDevIsReplacedAtomically() throws IOException {
    Path shm = Path.of("/dev/shm");
    assumeTrue(Files.isWritable(shm));
    Path directory = Files.createTempDirectory(shm, "ashlar-test");
    try {
      Path target = directory.resolve("x");
      get(false, target, "/f");
      get(false, target, "/f");
      assertEquals(0, tasks.failures(), errors::toString);
      assertEquals("hello", Files.readString(target));
      assertEquals(List.of("x"), names(directory));
    } finally {
      Files.deleteIfExists(directory.resolve("x"));
      Files.delete(directory);
    }
  }

  /** These paths may refer to files that other processes also write. */
  @Test
  void openFileIsWrittenInPlace() throws IOException {
    for (String name : List.of("/dev/stdout", "/dev/stderr", "/dev/fd/1", "/proc/self/fd/2")) {
      assertNull(LocalDestination.file(Path.of(name), true), name);
    }
  }

  @Test
  void treeKeepsItsModesTimesAndLinks() throws IOException {
    Attr d = remote.mkdir(Attr.ROOT, "d", 0755);
    Attr f = file(d.inode(), "run", "#!");
    remote.setattr(f.inode(), AttrChange.NONE.mode(0751).modifiedNs(1_000_000_007_123_000_000L));
    remote.symlink(d.inode(), "link", "run");
    remote.setattr(d.inode(), AttrChange.NONE.mode(0500).modifiedNs(1_100_000_000_000_000_000L));
    get(true, dir.resolve("new"), "/d");
    assertEquals(0, tasks.failures(), errors::toString);
    Path run = dir.resolve("new/run");
    assertEquals("rwxr-x--x", PosixFilePermissions.toString(Files.getPosixFilePermissions(run)));
    assertEquals(1_000_000_007_123L, Files.getLastModifiedTime(run).toMillis());
    assertEquals("run", Files.readSymbolicLink(dir.resolve("new/link")).toString());
    assertEquals(
        "r-x------",
        PosixFilePermissions.toString(Files.getPosixFilePermissions(dir.resolve("new"))));
    assertEquals(1_100_000_000_000L, Files.getLastModifiedTime(dir.resolve("new")).toMillis());
    Files.setPosixFilePermissions(dir.resolve("new"), PosixFilePermissions.fromString("rwx------"));
  }

  @Test
  void existingDirectoriesGetTheirTimeAndOnlyTheRightsThatBothGive() throws IOException {
    Attr sub = remote.mkdir(remote.mkdir(Attr.ROOT, "d", 0755).inode(), "sub", 0755);
    remote.setattr(sub.inode(), AttrChange.NONE.mode(0751).modifiedNs(1_100_000_000_000_000_000L));
    Path directory = Files.createDirectories(dir.resolve("d/sub"));
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxrwx---"));
    get(true, dir, "/d");
    assertEquals(0, tasks.failures(), errors::toString);
    assertEquals(
        "rwxr-x---", PosixFilePermissions.toString(Files.getPosixFilePermissions(directory)));
    assertEquals(1_100_000_000_000L, Files.getLastModifiedTime(directory).toMillis());
  }

  /**
   * Owners are not restored, so a setuid file would run as the user who copied it, possibly root.
   */
  @Test
  void setIdBitsAreDropped() throws IOException {
    Attr d = remote.mkdir(Attr.ROOT, "d", 07777);
    remote.setattr(file(d.inode(), "f", "#!").inode(), AttrChange.NONE.mode(06755));
    Path replaced = Files.writeString(dir.resolve("replaced"), "#!");
    Files.setAttribute(replaced, "unix:mode", 06755);
    get(true, dir, "/d");
    get(false, replaced, "/d/f");
    assertEquals(0, tasks.failures(), errors::toString);
    assertEquals(01777, LocalAttributes.mode(dir.resolve("d")));
    assertEquals(0755, LocalAttributes.mode(dir.resolve("d/f")));
    assertEquals(0755, LocalAttributes.mode(replaced));
  }

  /** A link from an earlier get must not redirect the writes of a later one. */
  @Test
  void directoryIsNotCreatedThroughALocalLink() throws IOException {
    Path outside = Files.createDirectory(dir.resolve("outside"));
    Path into = Files.createDirectory(dir.resolve("into"));
    Files.createDirectories(into.resolve("t"));
    Files.createSymbolicLink(into.resolve("t/x"), outside);
    Attr t = remote.mkdir(Attr.ROOT, "t", 0755);
    file(remote.mkdir(t.inode(), "x", 0755).inode(), "f", "evil");
    file(t.inode(), "y", "good");
    get(true, into, "/t");
    assertEquals(1, tasks.failures());
    assertTrue(errors.getFirst().contains("symbolic link"), errors::toString);
    assertEquals(List.of(), names(outside));
    assertEquals("good", Files.readString(into.resolve("t/y")));
    get(true, into.resolve("t"), "/t/x");
    assertEquals(2, tasks.failures());
    assertEquals(List.of(), names(outside));
  }

  @Test
  void fileReplacesALocalLink() throws IOException {
    Path outside = Files.writeString(dir.resolve("outside"), "mine");
    Path into = Files.createDirectory(dir.resolve("into"));
    Files.createDirectory(into.resolve("t"));
    Files.createSymbolicLink(into.resolve("t/file"), outside);
    Files.createSymbolicLink(into.resolve("t/directory"), dir);
    Files.createSymbolicLink(into.resolve("t/nothing"), Path.of("nowhere"));
    Files.createSymbolicLink(into.resolve("f"), outside);
    Attr t = remote.mkdir(Attr.ROOT, "t", 0755);
    for (String name : List.of("file", "directory", "nothing")) {
      file(t.inode(), name, name);
    }
    get(true, into, "/t");
    get(false, into, "/f");
    assertEquals(0, tasks.failures(), errors::toString);
    assertEquals("mine", Files.readString(outside));
    for (String name : List.of("file", "directory", "nothing")) {
      assertFalse(Files.isSymbolicLink(into.resolve("t").resolve(name)));
      assertEquals(name, Files.readString(into.resolve("t").resolve(name)));
    }
    assertEquals("hello", Files.readString(into.resolve("f")));
  }

  /** A link that is given as the destination is followed, because the user chose it. */
  @Test
  void theDestinationMayBeALink() throws IOException {
    Path real = Files.createDirectory(dir.resolve("real"));
    Path link = Files.createSymbolicLink(dir.resolve("link"), Path.of("real"));
    get(true, link, "/");
    assertEquals(0, tasks.failures(), errors::toString);
    assertEquals(List.of("f"), names(real));
  }

  @Test
  void sourcesWithTheSameNameDoNotOverwriteEachOther() throws IOException {
    file(remote.mkdir(Attr.ROOT, "d", 0755).inode(), "f", "second");
    get(false, dir, "/f", "/d/f");
    assertEquals(1, tasks.failures());
    assertTrue(errors.getFirst().contains("/d/f"), errors::toString);
    assertEquals("hello", Files.readString(dir.resolve("f")));
  }

  @Test
  void treesOfTheSameNameMergeExceptForConflicts() throws IOException {
    for (String tree : List.of("a", "b")) {
      Attr t = remote.mkdir(remote.mkdir(Attr.ROOT, tree, 0755).inode(), "t", 0755);
      file(t.inode(), "both", tree);
      file(t.inode(), "only " + tree, tree);
    }
    get(true, dir, "/a/t", "/b/t");
    assertEquals(1, tasks.failures(), errors::toString);
    assertEquals("a", Files.readString(dir.resolve("t/both")));
    assertEquals(List.of("both", "only a", "only b"), names(dir.resolve("t")));
  }

  @Test
  void trailingSlashFollowsALink() throws IOException {
    file(remote.mkdir(Attr.ROOT, "d", 0755).inode(), "g", "inside");
    remote.symlink(Attr.ROOT, "link", "d");
    for (String typed : List.of("/link/", "/link/.")) {
      Path to = Files.createDirectory(dir.resolve("to" + typed.length()));
      get(true, to, typed);
      assertEquals(0, tasks.failures(), errors::toString);
      assertEquals("inside", Files.readString(to.resolve("link/g")));
      assertTrue(Files.isDirectory(to.resolve("link"), LinkOption.NOFOLLOW_LINKS));
    }
  }

  @Test
  void directoryRequiresTheRecursiveOption() throws IOException {
    remote.mkdir(Attr.ROOT, "d", 0755);
    get(false, dir, "/d", "/f");
    assertEquals(1, tasks.failures());
    assertEquals(List.of("f"), names(dir));
  }

  @Test
  void aDirectoryIsNeverReplacedByAFile() throws IOException {
    Files.createDirectory(dir.resolve("f"));
    get(false, dir, "/f");
    assertEquals(1, tasks.failures());
    assertTrue(Files.isDirectory(dir.resolve("f")));
  }

  @Test
  void aNameThatWouldLeaveTheTargetIsRefused() throws IOException {
    Attr d = remote.mkdir(Attr.ROOT, "d", 0755);
    file(d.inode(), "..", "evil");
    file(d.inode(), "a/b", "evil");
    get(true, dir, "/d");
    assertEquals(2, tasks.failures());
    assertEquals(List.of("d"), names(dir));
    assertEquals(List.of(), names(dir.resolve("d")));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void concurrentlyReplacedFileIsCopiedInItsNewVersion(boolean recursive) throws IOException {
    Attr d = remote.mkdir(Attr.ROOT, "d", 0755);
    file(d.inode(), "f", "old");
    remote.beforeReading(() -> {
      Attr fresh = file(d.inode(), "f", "new bytes");
      remote.setattr(fresh.inode(), AttrChange.NONE.mode(0600).modifiedNs(1_000_000_000L));
    });
    get(recursive, dir.resolve("x"), recursive ? "/d" : "/d/f");
    assertEquals(0, tasks.failures(), errors::toString);
    Path copy = dir.resolve(recursive ? "x/f" : "x");
    assertEquals("new bytes", Files.readString(copy));
    assertEquals("rw-------", PosixFilePermissions.toString(Files.getPosixFilePermissions(copy)));
    if (recursive) {
      assertEquals(1000, Files.getLastModifiedTime(copy).toMillis());
    }
  }

  @Test
  void concurrentlyRemovedFileIsReportedMissing() throws IOException {
    remote.beforeReading(() -> remote.remove("/f"));
    get(false, dir, "/f");
    assertEquals(1, tasks.failures());
    assertTrue(errors.getFirst().contains("NOT_FOUND: f"), errors::toString);
    assertEquals(List.of(), names(dir));
  }

  /**
   * A recursive copy preserves links, so it must not follow one that replaced a file during the
   * copy.
   */
  @Test
  void recursiveCopyDoesNotFollowANewLink() throws IOException {
    Attr d = remote.mkdir(Attr.ROOT, "d", 0755);
    file(d.inode(), "g", "old");
    remote.beforeReading(() -> {
      remote.remove("/d/g");
      remote.symlink(d.inode(), "g", "/f");
    });
    get(true, dir.resolve("x"), "/d");
    assertEquals(1, tasks.failures());
    assertEquals(List.of(), names(dir.resolve("x")));
  }
}
