package dev.ashlar.protocol.access;

import dev.ashlar.linux.ProcFs;
import dev.ashlar.protocol.Acl;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Limits the modes of new files and of copies. Each method takes rights only from the group and
 * from other users, so that the owner can always finish a copy.
 */
public final class Modes {
  private static final int GROUP_AND_OTHERS = 077;
  private static final int GROUP = 070;
  private static final int USUAL_UMASK = 022;
  private static final int UMASK =
      ProcFs.words(Path.of("/proc/self/status"), "Umask:")
          .map(octal -> Integer.parseInt(octal, 8))
          .findFirst()
          .orElse(USUAL_UMASK);

  private Modes() {}

  /** Applies the umask of this process. */
  public static int masked(int mode) {
    return within(mode, ~UMASK);
  }

  /** Removes the rights that another mode does not give. */
  public static int within(int mode, int limit) {
    return mode & (limit | ~GROUP_AND_OTHERS);
  }

  /**
   * The mode for a copy that loses an ACL. With an ACL, the group's bits are only a mask, and an
   * entry can shut a user out, so the copy keeps the rights that all entries share.
   *
   * @param acl the value of {@link Acl#ACCESS}; null if the file has none
   */
  public static int withoutAcl(int mode, byte @Nullable [] acl) {
    Acl parsed = Acl.parse(acl);
    if (parsed == null || parsed.isMinimal()) {
      return mode;
    }
    List<Acl.Entry> entries = parsed.withMode(mode).entries();
    int shared =
        entries.subList(1, entries.size() - 1).stream() // without the owner and the others
            .mapToInt(Acl.Entry::permissions)
            .reduce(7, (a, b) -> a & b);
    return within(mode, shared << 3 | shared);
  }

  /** The mode for a copy that cannot keep its group: the new group gets no more than the others. */
  public static int withoutGroup(int mode) {
    return mode & (mode << 3 | ~GROUP);
  }
}
