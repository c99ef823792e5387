package dev.ashlar.cli.transfer;

import dev.ashlar.cli.LocalPaths;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.posix.PathCalls;
import dev.ashlar.cli.remote.FileAttributes;
import dev.ashlar.cli.walk.TreeWalk;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.access.Modes;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermission;
import java.time.Instant;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;

/** Converts modes and times between local files and the cluster's format. */
public final class LocalAttributes {

  // Every common file system can store times from 1981 to 2038. FAT rounds them to two seconds.
  private static final Instant PORTABLE_FROM = Instant.ofEpochSecond(347_155_200);
  private static final Instant PORTABLE_UNTIL = Instant.ofEpochSecond(Integer.MAX_VALUE);
  private static final int MAX_ROUNDING_SECONDS = 2;

  private LocalAttributes() {}

  /** The low 12 bits of st_mode. */
  static int mode(Path file, LinkOption... options) throws IOException {
    return (Integer) Files.getAttribute(file, "unix:mode", options) & 07777;
  }

  /**
   * Sets the mode without setuid and setgid. Owners are not restored, so a copied program would run
   * with the privileges of the user who copied it.
   */
  static void setMode(Path file, int mode) throws IOException {
    Files.setAttribute(file, "unix:mode", mode & 01777);
  }

  /** The mode for a copy in the cluster, which gets neither the file's ACL nor its owner. */
  static int modeOfCopy(Path file, int mode) throws IOException {
    return Modes.withoutAcl(mode, xattrs(file.toRealPath(), Acl.ACCESS::equals).get(Acl.ACCESS));
  }

  /** The attributes of any kind of file, without following a link. Times are clamped. */
  public static Attr stat(Path file) throws IOException {
    Map<String, Object> values =
        Files.readAttributes(
            file,
            "unix:ino,mode,uid,gid,nlink,size,lastModifiedTime,ctime",
            LinkOption.NOFOLLOW_LINKS);
    Function<String, Object> value = name -> Objects.requireNonNull(values.get(name));
    int mode = (Integer) value.apply("mode");
    NodeType type = NodeType.ofMode(mode);
    return new Attr(
        (Long) value.apply("ino"),
        type == NodeType.DIRECTORY
            ? FileType.DIRECTORY
            : type == NodeType.SYMLINK ? FileType.SYMLINK : FileType.FILE,
        type.isSpecial() ? mode : mode & 07777,
        (Integer) value.apply("uid"),
        (Integer) value.apply("gid"),
        (Integer) value.apply("nlink"),
        (Long) value.apply("size"),
        0,
        0,
        nanos((FileTime) value.apply("lastModifiedTime")),
        nanos((FileTime) value.apply("ctime")),
        "");
  }

  private static long nanos(FileTime time) {
    return Math.max(time.to(TimeUnit.NANOSECONDS), StageOptions.NOW + 1); // to() saturates
  }

  public static Map<String, byte[]> xattrs(Path file, Predicate<String> wanted) throws IOException {
    Map<String, byte[]> xattrs = new TreeMap<>();
    for (String name : PathCalls.xattrs(file)) {
      if (wanted.test(name)) {
        xattrs.put(name, PathCalls.xattr(file, name));
      }
    }
    return xattrs;
  }

  /**
   * Gives a file its attributes, as far as this user and the file system can.
   *
   * @param lost receives the name of each kind of attribute that is left out
   */
  static void apply(Path file, FileAttributes wanted, Consumer<String> lost) throws IOException {
    Attr present = stat(file);
    boolean hasGroup = setId(file, "unix:gid", present.gid(), wanted.gid());
    boolean hasOwner = setId(file, "unix:uid", present.uid(), wanted.uid()) && hasGroup;
    if (!hasOwner) {
      lost.accept("owners or groups");
    }
    if (present.type() == FileType.SYMLINK) {
      return;
    }
    Set<String> names =
        new TreeSet<>(Comparator.reverseOrder()); // an ACL sets the mode, so it comes after user.*
    names.addAll(wanted.xattrs().keySet());
    PathCalls.xattrs(file).stream().filter(FileAttributes::isCopied).forEach(names::add);
    if (!names.isEmpty() && (present.mode() & 0200) == 0) {
      setMode(file, present.mode() | 0200);
    }
    int mode = hasOwner ? wanted.mode() : wanted.mode() & 01777;
    for (String name : names) {
      if (!PathCalls.changeXattr(file, name, wanted.xattrs().get(name))) {
        lost.accept("extended attributes or ACLs");
        mode = name.equals(Acl.ACCESS) ? Modes.withoutAcl(mode, wanted.xattrs().get(name)) : mode;
      }
    }
    Files.setAttribute(file, "unix:mode", hasGroup ? mode : Modes.withoutGroup(mode));
  }

  private static boolean setId(Path file, String attribute, int present, int wanted)
      throws IOException {
    try {
      if (wanted != FileAttributes.ANY && wanted != present) {
        Files.setAttribute(file, attribute, wanted, LinkOption.NOFOLLOW_LINKS);
      }
      return true;
    } catch (FileSystemException e) {
      return false; // not permitted for this user or file system; the caller warns
    }
  }

  /** Permissions without the set-id and sticky bits, as a new file can be given them. */
  static Set<PosixFilePermission> permissions(int mode) {
    List<PosixFilePermission> fromOwnerRead = List.of(PosixFilePermission.values());
    Set<PosixFilePermission> set = EnumSet.copyOf(fromOwnerRead);
    set.removeIf(permission -> (mode & (0400 >> fromOwnerRead.indexOf(permission))) == 0);
    return set;
  }

  /** The listed time of an entry. It warns if {@link #stat} has had to clamp that. */
  static long modifiedNs(TreeWalk.Node entry, Progress progress) throws IOException {
    long ns = entry.attr().modifiedNs();
    if (ns != Long.MAX_VALUE && ns != StageOptions.NOW + 1) {
      return ns;
    }
    Path file = LocalPaths.of(entry.path());
    return modifiedNs(file, Files.getLastModifiedTime(file, LinkOption.NOFOLLOW_LINKS), progress);
  }

  /** Converts to the cluster's format. A time outside its range is clamped with a warning. */
  static long modifiedNs(Path file, FileTime time, Progress progress) {
    long ns = nanos(time);
    Instant stored = Instant.EPOCH.plusNanos(ns);
    if (!stored.equals(time.toInstant())) {
      progress.warn(
          file
              + ": modification time "
              + time
              + " is out of range (years 1678 to 2261); stored as "
              + stored);
    }
    return ns;
  }

  /**
   * Sets the time of a file, directory or symbolic link, and warns if the file system clamps it.
   *
   * @param finalName names the file in the warning
   */
  public static void setModified(Path file, long ns, Path finalName, Progress progress)
      throws IOException {
    Instant time = Instant.EPOCH.plusNanos(ns);
    // The JDK turns most earlier times into 1970. It also opens the file, which ends its lock.
    PathCalls.setModified(file, time);
    if (time.isBefore(PORTABLE_FROM) || time.isAfter(PORTABLE_UNTIL)) {
      Instant stored = Files.getLastModifiedTime(file, LinkOption.NOFOLLOW_LINKS).toInstant();
      if (Math.abs(stored.getEpochSecond() - time.getEpochSecond()) > MAX_ROUNDING_SECONDS) {
        progress.warn(
            finalName
                + ": modification time "
                + time
                + " is out of range for the local file system; stored as "
                + stored);
      }
    }
  }
}
