package dev.ashlar.client;

import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What {@link FileWriter#commit(CommitOptions)} does in the same atomic step as naming the file.
 * Immutable.
 */
public final class CommitOptions {
  /** No extended attributes, no condition, and mode 0755 for missing directories. */
  public static final CommitOptions DEFAULT = new CommitOptions(List.of(), null, 0755, false, null);

  private final List<CommitFiles.Xattr> xattrs;
  private final CommitFiles.@Nullable Condition condition;
  private final int directoryMode;
  private final boolean isObject;
  private final @Nullable Owner owner;

  private CommitOptions(
      List<CommitFiles.Xattr> xattrs,
      CommitFiles.@Nullable Condition condition,
      int directoryMode,
      boolean isObject,
      @Nullable Owner owner) {
    this.owner = owner;
    this.xattrs = xattrs;
    this.condition = condition;
    this.directoryMode = directoryMode;
    this.isObject = isObject;
  }

  /** Adds an extended attribute. Each may have 64 KiB, and all of them about 1 MiB. */
  public CommitOptions withXattr(String name, byte[] value) {
    CommitFiles.Xattr added =
        new CommitFiles.Xattr(Objects.requireNonNull(name, "name"), value.clone());
    return new CommitOptions(
        Stream.concat(xattrs.stream(), Stream.of(added)).toList(),
        condition,
        directoryMode,
        isObject,
        owner);
  }

  /**
   * Replaces only this version of this file, whatever {@link StageOptions#replace} says. The commit
   * fails with EXISTS if the file was written or replaced, and with NOT_FOUND if the name is gone.
   */
  public CommitOptions ifUnchanged(Attr expected) {
    return new CommitOptions(
        xattrs,
        new CommitFiles.Condition(expected.inode(), expected.version()),
        directoryMode,
        isObject,
        owner);
  }

  /** Sets the permission bits of the directories that the commit creates. */
  public CommitOptions withDirectoryMode(int mode) {
    if ((mode & ~07777) != 0) {
      throw new IllegalArgumentException(
          "A mode must be 0 to 07777, not 0" + Integer.toOctalString(mode));
    }
    return new CommitOptions(xattrs, condition, mode, isObject, owner);
  }

  /**
   * Commits the file as an S3 object. {@link ObjectStore#remove} deletes the directories that the
   * commit creates once they are empty. The file keeps the owner, mode and extended attributes of
   * one that it replaces, and follows the versioning and locks of its bucket.
   */
  public CommitOptions withImplicitDirectories() {
    return new CommitOptions(xattrs, condition, directoryMode, true, owner);
  }

  /**
   * Gives the file an owner, if the credentials have no uid. Otherwise, or if the owner's uid is
   * -1, the file may get only the group.
   */
  public CommitOptions withOwner(Owner newOwner) {
    return new CommitOptions(xattrs, condition, directoryMode, isObject, newOwner);
  }

  @Nullable Owner owner() {
    return owner;
  }

  CommitFiles.Name applyTo(CommitFiles.Name name) {
    return new CommitFiles.Name(
        name.parent(),
        name.directories(),
        directoryMode,
        isObject,
        name.name(),
        Objects.requireNonNullElse(condition, name.condition()),
        xattrs);
  }
}
