package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;

/** A fact that must still hold in the log entry that applies a {@link Command.Guarded}. */
public sealed interface Precondition {
  /**
   * A name refers to an inode. Inode numbers are never reused.
   *
   * @param inode 0 if the name must be free
   */
  @Tag(1)
  record Named(long parent, String name, long inode) implements Precondition {}

  /** The write lease of a file has neither ended nor passed to another writer. */
  @Tag(2)
  record Leased(long inode, long epoch) implements Precondition {}

  /** The content of a file, or the set of entries of a directory, has this {@link Attr#version}. */
  @Tag(3)
  record Unchanged(long inode, long version) implements Precondition {}

  /** A name refers to the snapshot of a directory that has this id. Ids are never reused. */
  @Tag(4)
  record Snapshot(long directory, String name, long id) implements Precondition {}

  /** Neither the content nor the attributes, the tags or the name of a file have changed. */
  @Tag(5)
  record Untouched(long inode, long changedNs) implements Precondition {}

  /** A bucket still has this revision of its lifecycle rules, and they are in force. */
  @Tag(6)
  record LifecycleRules(long bucket, long revision) implements Precondition {}

  /** Tells a user that this condition does not hold any more. */
  default String failure() {
    return switch (this) {
          case Named m when m.inode() == 0 -> "'" + m.name() + "' was created";
          case Named m -> "'" + m.name() + "' was removed, renamed or replaced";
          case Leased m -> "The lease of inode " + m.inode() + " has ended";
          case Unchanged m -> "Inode " + m.inode() + " was changed or removed";
          case Untouched m -> "Inode " + m.inode() + " was changed, moved or removed";
          case LifecycleRules _ -> "The lifecycle rules were changed";
          case Snapshot m -> "The snapshot '" + m.name() + "' was removed or replaced";
        }
        + " while this command ran, so the command has stopped; check the present state before you repeat it";
  }
}
