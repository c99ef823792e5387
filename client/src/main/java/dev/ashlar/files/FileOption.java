package dev.ashlar.files;

import dev.ashlar.client.Owner;
import dev.ashlar.protocol.Policy;
import java.time.Instant;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/**
 * A named option of an operation. Each method lists the options that it takes, and throws {@link
 * IllegalArgumentException} for any other. If an option is given twice, the last one counts.
 */
public final class FileOption {
  enum Kind {
    REPLACE("REPLACE"),
    RECURSIVE("RECURSIVE"),
    NOFOLLOW_LINKS("NOFOLLOW_LINKS"),
    SHARED("SHARED"),
    MODE("mode"),
    OWNER("owner"),
    MODIFIED("modified"),
    POLICY("policy"),
    XATTR("xattr"),
    IF_UNCHANGED("ifUnchanged"),
    MAX_DEPTH("maxDepth"),
    MAX_BYTES("maxBytes"),
    MAX_FILES("maxFiles");

    final String label;

    Kind(String label) {
      this.label = label;
    }
  }

  /** Replaces an existing target atomically, instead of failing. */
  public static final FileOption REPLACE = new FileOption(Kind.REPLACE, true);

  /** Includes everything below a directory. */
  public static final FileOption RECURSIVE = new FileOption(Kind.RECURSIVE, true);

  /** If the last name of the path is a symbolic link, means the link itself. */
  public static final FileOption NOFOLLOW_LINKS = new FileOption(Kind.NOFOLLOW_LINKS, true);

  /** Takes a shared lock instead of an exclusive one. */
  public static final FileOption SHARED = new FileOption(Kind.SHARED, true);

  private final Kind kind;
  private final Object value;

  private FileOption(Kind kind, Object value) {
    this.kind = kind;
    this.value = value;
  }

  /** The permission bits, from 0 to 07777, such as {@code 0640}. No umask applies. */
  public static FileOption mode(int bits) {
    if ((bits & ~07777) != 0) {
      throw new IllegalArgumentException(
          "A mode must be 0 to 07777, not 0" + Integer.toOctalString(bits));
    }
    return new FileOption(Kind.MODE, bits);
  }

  /**
   * The numeric user and group. Credentials with a uid can only move an existing file to another of
   * their groups. A new file in a set-group-ID directory gets the group of that directory.
   */
  public static FileOption owner(int uid, int gid) {
    return new FileOption(Kind.OWNER, new Owner(uid, gid));
  }

  /** The modification time. It has nanoseconds, and is clamped to the years 1677 to 2262. */
  public static FileOption modified(Instant time) {
    long ns = TimeUnit.NANOSECONDS.convert(Instant.EPOCH.until(time));
    return new FileOption(Kind.MODIFIED, Math.max(ns, -Long.MAX_VALUE)); // the lowest means "now"
  }

  /** The redundancy policy; see {@link AshlarFiles#setPolicy} for its forms. */
  public static FileOption policy(String policy) {
    return new FileOption(Kind.POLICY, Policy.parse(policy).toString());
  }

  /** An extended attribute, such as {@code user.sha256}. Give the option once for each name. */
  public static FileOption xattr(String name, byte[] value) {
    return new FileOption(Kind.XATTR, Map.entry(name, value.clone()));
  }

  /**
   * Replaces only this version of a file, as a compare-and-set. The operation fails with {@link
   * Failure#ALREADY_EXISTS} if the file has been written or replaced since, or has got another
   * policy, and with {@link Failure#NOT_FOUND} if it is gone.
   */
  public static FileOption ifUnchanged(FileStatus expected) {
    return new FileOption(Kind.IF_UNCHANGED, Objects.requireNonNull(expected));
  }

  /** The number of levels to descend: 0 is only the start, and 1 adds its entries. */
  public static FileOption maxDepth(int levels) {
    if (levels < 0) {
      throw new IllegalArgumentException("maxDepth must not be negative, but is " + levels);
    }
    return new FileOption(Kind.MAX_DEPTH, levels);
  }

  /** Limits the data in a tree, not counting holes, redundancy and snapshots. */
  public static FileOption maxBytes(long bytes) {
    return limit(Kind.MAX_BYTES, bytes);
  }

  /** Limits the number of files, directories and symbolic links in a tree. */
  public static FileOption maxFiles(long files) {
    return limit(Kind.MAX_FILES, files);
  }

  private static FileOption limit(Kind kind, long amount) {
    if (amount <= 0) {
      throw new IllegalArgumentException(
          kind.label + " must be above zero, but is " + amount + ": omit it for no limit");
    }
    return new FileOption(kind, amount);
  }

  Kind kind() {
    return kind;
  }

  Object value() {
    return value;
  }

  /** Returns the name of the option. */
  @Override
  public String toString() {
    return kind.label;
  }
}
