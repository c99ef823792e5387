package dev.ashlar.cli.posix;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LibcTimesTest {
  /** The FUSE driver of exFAT silently ignores a call that leaves out one of the two times. */
  @Test
  void setModifiedAlsoSetsTheAccessTime(@TempDir Path directory) throws IOException {
    Path file = Files.createFile(directory.resolve("file"));
    FileTime accessed = FileTime.from(Instant.parse("2001-01-01T00:00:00Z"));
    Files.setAttribute(file, "lastAccessTime", accessed);
    Instant modified = Instant.parse("2020-05-05T10:00:00Z");

    PathCalls.setModified(file, modified);

    assertEquals(modified, Files.getLastModifiedTime(file).toInstant());
    assertNotEquals(accessed, Files.getAttribute(file, "lastAccessTime"));
  }
}
