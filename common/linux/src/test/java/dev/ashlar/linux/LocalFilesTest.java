package dev.ashlar.linux;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class LocalFilesTest {
  @TempDir Path dir;

  private static String mode(Path path) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(path));
  }

  private static Path open(Path path) throws IOException {
    return Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rwxrwxr-x"));
  }

  @Test
  void privateDirectoryClosesItsEntriesButNotTheTargetsOfTheirLinks() throws IOException {
    Path disk = open(Files.createDirectory(dir.resolve("disk")));
    Path log = open(Files.createDirectory(disk.resolve("log")));
    Path outside = open(Files.createFile(dir.resolve("outside")));
    Files.createSymbolicLink(disk.resolve("link"), outside);
    LocalFiles.createPrivateDirectory(
        Files.createSymbolicLink(dir.resolve("name"), disk), "log", "link");
    assertEquals("rwx------", mode(disk));
    assertEquals("rwx------", mode(log));
    assertEquals("rwxrwxr-x", mode(outside));

    LocalFiles.createPrivateDirectory(dir.resolve("new/master"));
    assertEquals("rwx------", mode(dir.resolve("new/master")));
  }

  @Test
  void sharedDirectoryStaysOpen() throws IOException {
    Path own = open(Files.createDirectory(dir.resolve("raft")));
    Path foreign = open(Files.createDirectory(dir.resolve("other")));
    Files.setAttribute(dir, "unix:mode", 01777);
    LocalFiles.createPrivateDirectory(dir, "raft");
    assertEquals("rwxrwxrwx", mode(dir));
    assertEquals("rwx------", mode(own));
    assertEquals("rwxrwxr-x", mode(foreign));
  }
}
