package dev.ashlar.cli.transfer;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.remote.Destination;
import dev.ashlar.cli.remote.FileAttributes;
import dev.ashlar.cli.remote.Place;
import dev.ashlar.cli.remote.RemoteFiles;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.access.Modes;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * Builds the destination tree of put and cp. A directory is never open to more users than its
 * source, or than it was before. It gets its final mode and time once its content is complete. For
 * one thread.
 */
public final class RemoteTree {
  private static final int MAX_PENDING_DIRECTORIES = 2048;
  private static final int STICKY = 01000;

  /**
   * A destination directory.
   *
   * @param created whether this copy created it, so that its names need no lookup
   */
  record Directory(Attr attr, boolean created) {
    static Directory existing(Attr directory) {
      return new Directory(directory, false);
    }

    long inode() {
      return attr.inode();
    }

    /** One that existed gains no right for the group or others, and stays sticky. */
    private int finalMode(int source) {
      return created ? source : Modes.within(source, attr.mode()) | (attr.mode() & STICKY);
    }
  }

  private record Pending(String path, AttrChange attributes) {}

  private final RemoteFiles files;
  private final Tasks tasks;
  private final Targets targets;
  private final Map<Long, Pending> pending = new HashMap<>();

  public RemoteTree(RemoteFiles files, Tasks tasks, Targets targets) {
    this.files = files;
    this.tasks = tasks;
    this.targets = targets;
  }

  /** Looks up a name in a destination directory; {@code path} names the result in messages. */
  Place child(Directory parent, String name, String path) throws IOException {
    Attr existing = parent.created ? null : Destination.existing(files, parent.inode(), name);
    return new Place(parent.inode(), name, path, existing);
  }

  /**
   * Creates a directory or merges into an existing one. Never follows a symbolic link.
   *
   * @param mode the source's, as it would be without an ACL
   */
  Directory openDirectory(Place place, int mode) throws IOException {
    targets.checkDirectory(place);
    Attr existing = place.existing();
    if (existing == null) {
      return new Directory(files.mkdir(place.parent(), place.name(), (mode & 01777) | 0700), true);
    }
    if (!existing.isDirectory()) {
      throw new FailedException(
          place.path() + " is in the way: cannot replace a non-directory with a directory");
    }
    int closed = Modes.within(existing.mode(), mode);
    if (closed != existing.mode()) { // before a file of the source appears in it
      existing = files.setattr(existing.inode(), AttrChange.NONE.mode(closed));
    }
    return Directory.existing(existing);
  }

  /**
   * As with cp, a file that is replaced keeps its attributes. Returns null if there is none.
   * Thread-safe.
   */
  @Nullable FileAttributes kept(Place place) throws IOException {
    Attr old = place.existing();
    return old == null || old.nodeType() != NodeType.FILE
        ? null
        : FileAttributes.keptFrom(old, xattrs(files, old));
  }

  /** None for a file that has vanished, or whose attributes these credentials cannot list. */
  static Map<String, byte[]> xattrs(RemoteFiles files, Attr file) throws IOException {
    return Calls.orElse(
        () -> files.xattrs(file.inode()), Map.of(), ErrorCode.NOT_FOUND, ErrorCode.PERMISSION);
  }

  /** The mode for a copy that does not get the ACL. */
  static int modeWithoutAcl(RemoteFiles files, Attr file) throws IOException {
    return Modes.withoutAcl(file.mode(), xattrs(files, file).get(Acl.ACCESS));
  }

  /** Call after all tasks that write into the directory have been started. */
  void closeDirectory(Directory directory, String path, int mode, long modifiedNs)
      throws IOException {
    pending.put(
        directory.inode(),
        new Pending(path, AttrChange.NONE.mode(directory.finalMode(mode)).modifiedNs(modifiedNs)));
    if (pending.size() >= MAX_PENDING_DIRECTORIES) {
      flush();
    }
  }

  /** Waits for all tasks, then sets the attributes of the closed directories. */
  void flush() throws IOException {
    tasks.join();
    for (Map.Entry<Long, Pending> entry : pending.entrySet()) {
      Pending directory = entry.getValue();
      tasks.start(directory.path, () -> files.setattr(entry.getKey(), directory.attributes));
    }
    tasks.join();
    pending.clear();
  }

  /** Reserves a name for a file or symbolic link. */
  void claim(Place place) throws IOException {
    targets.take(place);
    if (place.existing() != null && place.existing().isDirectory()) {
      throw new FailedException(place.path() + " is a directory and cannot be overwritten");
    }
    if (place.existing() != null) {
      files.protectVolumes(place.parent(), place.name());
    }
  }

  /** Corrects a new file's time, because a commit cannot express time zero. Thread-safe. */
  void ensureModified(Attr committed, StageOptions options) throws IOException {
    if (options.modifiedNs() == 0 && committed.modifiedNs() != 0) {
      files.setattr(committed.inode(), AttrChange.NONE.modifiedNs(0));
    }
  }

  /** Creates a symbolic link at a claimed name, replacing any file atomically. Thread-safe. */
  public Attr symlink(Place place, String target, long modifiedNs) throws IOException {
    Attr link =
        place.existing() == null
            ? files.symlink(place.parent(), place.name(), target)
            : replace(place, name -> files.symlink(place.parent(), name, target));
    return files.setattr(link.inode(), AttrChange.NONE.modifiedNs(modifiedNs));
  }

  public interface Creator {
    Attr apply(String name) throws IOException;
  }

  /**
   * Creates an entry under a temporary name, and renames it. It starts again if a sync has taken
   * the entry for abandoned. Thread-safe.
   */
  public Attr replace(Place place, Creator create) throws IOException {
    return Calls.recover(
        () -> replaceOnce(place, create), () -> replaceOnce(place, create), ErrorCode.NOT_FOUND);
  }

  private Attr replaceOnce(Place place, Creator create) throws IOException {
    String temporary = TemporaryFiles.name(UUID.randomUUID());
    Attr link = create.apply(temporary);
    try {
      files.rename(place.parent(), temporary, place.parent(), place.name(), false);
      return link;
    } catch (IOException e) {
      try {
        files.unlink(place.parent(), temporary);
      } catch (IOException cleanup) {
        e.addSuppressed(cleanup);
      }
      throw e;
    }
  }
}
