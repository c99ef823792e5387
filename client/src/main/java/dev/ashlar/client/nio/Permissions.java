package dev.ashlar.client.nio;

import dev.ashlar.protocol.access.Modes;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/** Converts between mode bits and sets of permissions. */
final class Permissions {
  /** From 0400 down to 0001. */
  private static final List<PosixFilePermission> ORDER = List.of(PosixFilePermission.values());

  private static final int MAX_FRAMES = 12;
  private static final Set<String> PRIVATE_CALLERS =
      Set.of("java.nio.file.TempFileHelper", "java.nio.file.CopyMoveHelper");

  private Permissions() {}

  static Set<PosixFilePermission> of(int mode) {
    Set<PosixFilePermission> permissions = EnumSet.allOf(PosixFilePermission.class);
    permissions.removeIf(permission -> (mode & bit(permission)) == 0);
    return permissions;
  }

  static int mode(Set<?> permissions) {
    return permissions.stream().mapToInt(each -> bit((PosixFilePermission) each)).sum();
  }

  private static int bit(PosixFilePermission permission) {
    return 0400 >> ORDER.indexOf(permission);
  }

  static int initial(int defaultMode, FileAttribute<?>... attributes) {
    int mode =
        attributes.length == 0 && mustBePrivate() ? defaultMode & 0700 : Modes.masked(defaultMode);
    for (FileAttribute<?> attribute : attributes) {
      if (!attribute.name().equals("posix:permissions")) {
        throw Errors.unsupported(attribute.name() + " as an initial attribute");
      }
      mode = mode((Set<?>) attribute.value());
    }
    return mode;
  }

  /**
   * The JDK makes temporary files private only on the default file system, and does not tell the
   * mode of a file that it copies from another file system.
   */
  private static boolean mustBePrivate() {
    return StackWalker.getInstance()
        .walk(frames ->
            frames
                .limit(MAX_FRAMES)
                .anyMatch(frame -> PRIVATE_CALLERS.contains(frame.getClassName())));
  }
}
