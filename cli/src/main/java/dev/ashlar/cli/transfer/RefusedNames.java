package dev.ashlar.cli.transfer;

import dev.ashlar.cli.FailedException;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Set;

/** Explains why a local file system has not given an entry its name. */
final class RefusedNames {
  /** What the kernel's drivers answer. The FUSE driver of exFAT says that there is no such file. */
  private static final Set<String> REASONS =
      Set.of("Invalid argument", "Invalid or incomplete multibyte or wide character");

  private RefusedNames() {}

  /**
   * Returns the failure itself unless it means that the name is not allowed.
   *
   * @param needed what else the failed call needed: the directory, or the file to be renamed
   */
  static IOException explain(FileSystemException failure, Path target, Path needed) {
    boolean isRefusal =
        failure instanceof NoSuchFileException
            || REASONS.contains(String.valueOf(failure.getReason()));
    if (!isRefusal || !Files.exists(needed, LinkOption.NOFOLLOW_LINKS)) {
      return failure;
    }
    return new FailedException(
        target + ": the file system does not allow this name. Rename the source, or leave it out",
        failure);
  }
}
