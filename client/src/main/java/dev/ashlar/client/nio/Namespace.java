package dev.ashlar.client.nio;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardCopyOption.COPY_ATTRIBUTES;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;

import dev.ashlar.client.AttrChange;
import dev.ashlar.client.CommitOptions;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.Guard;
import dev.ashlar.client.OpenFile;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.StageOptions;
import dev.ashlar.client.StoredAcl;
import dev.ashlar.client.nio.access.ProviderAccess.Entry;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.access.Modes;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ObjectLock;
import java.io.IOException;
import java.nio.file.AtomicMoveNotSupportedException;
import java.nio.file.CopyOption;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;

/** Creates, deletes, copies and moves directory entries. */
final class Namespace {
  /** Half of what a commit can have. Each attribute counts with some overhead. */
  private static final int MAX_COMMITTED_XATTR_BYTES = 512 << 10;

  private static final long XATTR_OVERHEAD = 512;

  private Namespace() {}

  static Attr createDirectory(ClusterPath path, int mode) throws IOException {
    ClusterConnection connection = path.connection();
    Entry entry = Lookup.newEntry(path);
    return path.call(
        () -> connection.posix().mkdir(entry.parent(), entry.name(), mode, connection.owner()));
  }

  static Attr createSymbolicLink(ClusterPath path, String target) throws IOException {
    ClusterConnection connection = path.connection();
    Entry entry = Lookup.newEntry(path);
    return path.call(
        () -> connection.posix().symlink(entry.parent(), entry.name(), target, connection.owner()));
  }

  static void createLink(ClusterPath path, ClusterPath existing) throws IOException {
    if (path.getFileSystem() != existing.getFileSystem()) {
      throw Errors.failure(path, ErrorCode.INVALID, "A hard link cannot cross file systems");
    }
    Attr target = Lookup.attr(existing, false);
    Entry entry = Lookup.newEntry(path);
    if (Lookup.find(path) != null) {
      throw new FileAlreadyExistsException(path.toString());
    }
    if (target.isDirectory()) {
      throw Errors.failure(existing, ErrorCode.INVALID, "A directory cannot have a hard link");
    }
    path.run(() -> path.connection().client().link(target.inode(), entry.parent(), entry.name()));
  }

  static void delete(ClusterPath path) throws IOException {
    delete(path, Lookup.changeableEntry(path), Lookup.attr(path, false).isDirectory());
  }

  /** Fails unless the entry is of the given kind. */
  static void delete(ClusterPath path, Entry entry, boolean directory) throws IOException {
    ClusterConnection connection = path.connection();
    if (directory) {
      path.run(() -> connection.client().rmdir(entry.parent(), entry.name()));
    } else {
      path.run(() -> connection.posix().unlink(entry.parent(), entry.name()));
    }
  }

  static void move(ClusterPath source, ClusterPath target, List<CopyOption> options)
      throws IOException {
    checkOptions(options, ATOMIC_MOVE);
    boolean atomic = options.contains(ATOMIC_MOVE);
    boolean replace = atomic || options.contains(REPLACE_EXISTING);
    if (source.getFileSystem() != target.getFileSystem()) {
      if (atomic) {
        throw new AtomicMoveNotSupportedException(
            source.toString(), target.toString(), "The file systems differ");
      }
      moveAcross(source, target, options);
      return;
    }
    Attr attr = Lookup.attr(source, false);
    Attr old = atomic ? null : Lookup.find(target);
    if (old != null) {
      if (old.inode() == attr.inode()) {
        return;
      }
      requireReplaceable(target, old, replace);
      if (old.isDirectory() != attr.isDirectory()) {
        replaceOtherType(source, attr, target, old);
        return;
      }
    }
    rename(source, target, !replace);
  }

  private static void rename(ClusterPath source, ClusterPath target, boolean noReplace)
      throws IOException {
    Entry from = Lookup.changeableEntry(source);
    Entry to = Lookup.changeableEntry(target);
    target.run(() ->
        source
            .connection()
            .posix()
            .rename(from.parent(), from.name(), to.parent(), to.name(), noReplace, false));
  }

  /** Replaces a target of another type. It is deleted last, so that a failure preserves it. */
  private static void replaceOtherType(ClusterPath source, Attr moved, ClusterPath target, Attr old)
      throws IOException {
    Entry from = Lookup.changeableEntry(source);
    Entry to = Lookup.changeableEntry(target);
    exchange(target, from, moved, to, old);
    try {
      deleteExactly(source, old);
    } catch (IOException e) {
      exchange(target, from, old, to, moved);
      throw e;
    }
  }

  /** Fails unless both names still refer to the given objects. */
  private static void exchange(ClusterPath path, Entry a, Attr atA, Entry b, Attr atB)
      throws IOException {
    ClusterConnection connection = path.connection();
    Guard guard =
        connection
            .client()
            .guard()
            .named(a.parent(), a.name(), atA.inode())
            .named(b.parent(), b.name(), atB.inode());
    path.run(() ->
        guard.run(() ->
            connection.posix().rename(a.parent(), a.name(), b.parent(), b.name(), false, true)));
  }

  /** Deletes an object as a later step of a call. Fails if another one has taken its name. */
  static void deleteExactly(ClusterPath path, Attr object) throws IOException {
    ClusterConnection connection = path.connection();
    Entry entry = Lookup.changeableEntry(path);
    Guard guard = connection.client().guard().named(entry.parent(), entry.name(), object.inode());
    path.run(() ->
        guard.run(() -> {
          if (object.isDirectory()) {
            connection.client().rmdir(entry.parent(), entry.name());
          } else {
            connection.posix().unlink(entry.parent(), entry.name());
          }
        }));
  }

  private static void moveAcross(ClusterPath source, ClusterPath target, List<CopyOption> options)
      throws IOException {
    Attr attr = Lookup.attr(source, false);
    if (attr.isDirectory()
        && !source
            .call(() -> source.connection().client().readdir(attr.inode(), "", 1))
            .entries()
            .isEmpty()) {
      throw new DirectoryNotEmptyException(source.toString());
    }
    List<CopyOption> copyOptions = new ArrayList<>(options);
    Collections.addAll(copyOptions, COPY_ATTRIBUTES, NOFOLLOW_LINKS);
    copy(source, target, copyOptions);
    // Two addresses can lead to one cluster, where the copy may have replaced the source itself.
    if (Lookup.attr(source, false).inode() == attr.inode()) {
      deleteExactly(source, attr);
    }
  }

  static void copy(ClusterPath source, ClusterPath target, List<CopyOption> options)
      throws IOException {
    checkOptions(options, COPY_ATTRIBUTES);
    boolean replace = options.contains(REPLACE_EXISTING);
    Attr attr = Lookup.attr(source, !options.contains(NOFOLLOW_LINKS));
    NodeType type = attr.nodeType();
    if (type.isSpecial()) {
      throw Errors.failure(
          source, ErrorCode.INVALID, "A special file can be copied only through a mount");
    }
    String link = Links.isLink(attr) ? Lookup.linkTarget(source, attr) : "";
    Map<String, byte[]> xattrs =
        options.contains(COPY_ATTRIBUTES) ? copiedXattrs(source, attr) : Map.of();
    Attr old = Lookup.find(target);
    int mode = modeWithoutAcl(source, attr) & 0777; // COPY_ATTRIBUTES sets the exact one at the end
    if (!options.contains(COPY_ATTRIBUTES)) {
      mode = Modes.masked(old == null ? mode : Modes.within(mode, modeWithoutAcl(target, old)));
    }
    if (old != null) {
      if (source.getFileSystem() == target.getFileSystem() && old.inode() == attr.inode()) {
        return;
      }
      requireReplaceable(target, old, replace);
      if (old.isDirectory() || type != NodeType.FILE) {
        copyAndMove(source, target, options);
        return;
      }
    }
    // A default retention locks a file when it gets its name, so its attributes come with that.
    boolean atOnce =
        options.contains(COPY_ATTRIBUTES) && type == NodeType.FILE && fitsCommit(xattrs);
    Attr copy =
        switch (type) {
          case DIRECTORY -> createDirectory(target, mode);
          case SYMLINK -> createSymbolicLink(target, link);
          default -> {
            StageOptions stage =
                StageOptions.DEFAULT
                    .withMode(mode)
                    .withReplace(replace)
                    .withModified(atOnce ? attr.modifiedNs() : StageOptions.NOW);
            CommitOptions details =
                atOnce ? commitWith(target, attr, xattrs) : CommitOptions.DEFAULT;
            yield target.call(() -> copyFile(source.connection(), attr, target, stage, details));
          }
        };
    if (options.contains(COPY_ATTRIBUTES)) {
      target.run(() -> {
        try {
          setAttributes(target, copy, attr, atOnce ? Map.of() : xattrs);
        } catch (AshlarException e) {
          // The locked copy lacks only the access time and the special bits of the mode.
          if (!atOnce || e.reason() != ErrorReason.OBJECT_LOCKED) {
            throw e;
          }
        }
      });
    }
  }

  private static boolean fitsCommit(Map<String, byte[]> xattrs) {
    return xattrs.values().stream().mapToLong(value -> value.length + XATTR_OVERHEAD).sum()
        <= MAX_COMMITTED_XATTR_BYTES;
  }

  private static CommitOptions commitWith(ClusterPath target, Attr attr, Map<String, byte[]> xattrs)
      throws IOException {
    CommitOptions details = CommitOptions.DEFAULT.withOwner(new Owner(attr.uid(), attr.gid()));
    for (Map.Entry<String, byte[]> xattr : xattrs.entrySet()) {
      details = details.withXattr(xattr.getKey(), xattr.getValue());
    }
    // A bucket's default ACL narrows the mode, which could not be corrected under a lock.
    return xattrs.containsKey(Acl.ACCESS) || !mayLock(target)
        ? details
        : details.withXattr(Acl.ACCESS, Acl.of(attr.mode() & 0777).toBytes());
  }

  private static boolean mayLock(ClusterPath target) throws IOException {
    long directory = Lookup.entry(target).parent();
    return target.call(() ->
        Calls.attempt(
            () -> target.connection().client().getxattr(directory, ObjectLock.XATTR),
            ErrorCode.NO_ATTRIBUTE,
            ErrorCode.INVALID,
            ErrorCode.PERMISSION));
  }

  private static int modeWithoutAcl(ClusterPath path, Attr attr) throws IOException {
    return path.call(() -> StoredAcl.modeWithout(path.connection().client(), attr));
  }

  /** Copies to a temporary name first, so that a failed copy preserves the target. */
  private static void copyAndMove(ClusterPath source, ClusterPath target, List<CopyOption> options)
      throws IOException {
    ClusterPath temporary = target.resolveSibling(".ashlar-" + UUID.randomUUID());
    try {
      copy(source, temporary, options);
      move(temporary, target, List.of(REPLACE_EXISTING));
    } finally {
      if (Lookup.find(temporary) != null) {
        delete(temporary);
      }
    }
  }

  static void copyAttributes(ClusterPath source, Attr attr, ClusterPath target) throws IOException {
    Attr copy = Lookup.attr(target, false);
    Map<String, byte[]> xattrs = copiedXattrs(source, attr);
    target.run(() -> setAttributes(target, copy, attr, xattrs));
  }

  /** The user's attributes, and then the ACLs, without which the mode could grant too much. */
  private static Map<String, byte[]> copiedXattrs(ClusterPath source, Attr attr)
      throws IOException {
    ClusterConnection connection = source.connection();
    return source.call(() -> {
      Map<String, byte[]> xattrs = new TreeMap<>(Comparator.<String>reverseOrder());
      for (String name : connection.posix().xattrs().list(attr.inode())) {
        if (name.startsWith("user.") || Acl.isAttribute(name)) {
          xattrs.put(name, connection.client().getxattr(attr.inode(), name));
        }
      }
      return xattrs;
    });
  }

  /** As in the JDK, a caller who cannot set the owner still gets the times. */
  private static void setAttributes(
      ClusterPath target, Attr copy, Attr attr, Map<String, byte[]> xattrs) throws IOException {
    PosixFileSystem posix = target.connection().posix();
    AttrChange times = AttrChange.NONE.accessedNs(attr.accessedNs()).modifiedNs(attr.modifiedNs());
    AttrChange all = times.uid(attr.uid()).gid(attr.gid());
    boolean link = Links.isLink(attr);
    if (!xattrs.isEmpty() && (copy.mode() & 0200) == 0) { // user.* needs write permission
      var _ = posix.setattr(copy.inode(), AttrChange.NONE.mode(copy.mode() | 0200));
    }
    for (Map.Entry<String, byte[]> xattr : xattrs.entrySet()) {
      posix.xattrs().set(copy.inode(), xattr.getKey(), xattr.getValue(), false, false);
    }
    var _ =
        Calls.recover(
            () -> posix.setattr(copy.inode(), link ? all : all.mode(attr.mode())),
            () -> posix.setattr(copy.inode(), link ? times : times.mode(attr.mode() & 01777)),
            ErrorCode.PERMISSION);
  }

  private static Attr copyFile(
      ClusterConnection from,
      Attr attr,
      ClusterPath target,
      StageOptions options,
      CommitOptions details)
      throws IOException {
    Entry entry = options.replace() ? Lookup.changeableEntry(target) : Lookup.newEntry(target);
    try (OpenFile file = from.posix().open(attr.inode(), OpenMode.READ)) {
      var _ = file.sync(); // the copy includes what other channels have buffered
    }
    if (from == target.connection()) {
      return from.client().cloneFile(attr.inode(), entry.parent(), entry.name(), options, details);
    }
    try (FileReader in = from.client().reader(attr.inode());
        FileWriter out =
            target.connection().client().stage(entry.parent(), entry.name(), options)) {
      in.transferTo(out);
      return out.commit(details);
    }
  }

  private static void requireReplaceable(ClusterPath target, Attr old, boolean replace)
      throws IOException {
    if (!replace) {
      throw new FileAlreadyExistsException(target.toString());
    }
    if (old.isDirectory() && old.size() > 0) {
      throw new DirectoryNotEmptyException(target.toString());
    }
  }

  private static void checkOptions(List<CopyOption> options, CopyOption alsoAllowed) {
    for (CopyOption option : options) {
      if (option != REPLACE_EXISTING && option != NOFOLLOW_LINKS && option != alsoAllowed) {
        throw Errors.unsupported(option + " for this operation");
      }
    }
  }
}
