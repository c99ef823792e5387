package dev.ashlar.cli.transfer;

import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.Program;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RefusedNamesTest {
  @TempDir Path dir;

  @Test
  void refusalNamesTheTargetAndNotTheTemporaryFile() throws IOException {
    Path part = Files.createFile(dir.resolve("x.part"));
    for (FileSystemException failure :
        List.of(
            new NoSuchFileException(part.toString()),
            new FileSystemException(part.toString(), null, "Invalid argument"))) {
      String message = Program.explain(RefusedNames.explain(failure, dir.resolve("a:b"), part));
      assertTrue(
          message.startsWith(dir + "/a:b: the file system does not allow this name"), message);
    }
  }

  @Test
  void otherFailuresStay() {
    var missing = new NoSuchFileException("x.part");
    assertSame(missing, RefusedNames.explain(missing, dir.resolve("a"), dir.resolve("x.part")));
    var denied = new AccessDeniedException("a");
    assertSame(denied, RefusedNames.explain(denied, dir.resolve("a"), dir));
  }
}
