package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Publishes content: the next version of one file, or a pack of small files. It is answered by
 * {@link ExtentReply.FilesCommitted}.
 *
 * <p>If the only file is {@code inode} itself, it may have any number of chunks and edits, and a
 * refusal changes nothing. Every other commit is a <em>pack</em>: it has at most one chunk, each
 * file is one range of that chunk or is empty, and each file succeeds or fails by itself. A chunk
 * that no file refers to is deleted.
 *
 * @param inode the file under whose lease the chunks are staged; 0 for a pack without a chunk
 * @param parts how many {@link ExtentCommand.StageEdits} parts precede these chunks and edits
 * @param next chunks to stage afterwards; skipped without an error if they cannot be placed
 */
@Tag(3001)
@Needs(Privilege.WRITE_FILES)
public record CommitFiles(
    long inode,
    long epoch,
    int parts,
    List<CommittedChunk> chunks,
    List<File> files,
    Allocation next)
    implements Command.Extension {
  /** The most files in a pack. */
  public static final int MAX_FILES = 1_000;

  /** The highest total {@link Name#weight} of a command. */
  public static final int MAX_NAME_WEIGHT = 4_096;

  /**
   * The next version of a file. Edits apply in order, so later ones win; then the file is cut or
   * extended to {@code size}.
   *
   * @param modifiedNs 0 for the time of the commit
   * @param name required for a new file, and allowed for {@link CommitFiles#inode} if it has none
   */
  public record File(
      Target target, List<Edit> edits, long size, long modifiedNs, @Nullable Name name) {
    /** A file of a pack that consists of {@code size} bytes at an offset of the chunk in a slot. */
    public static File packed(
        Target target, int slot, long offset, long size, long modifiedNs, @Nullable Name name) {
      List<Edit> edits = size == 0 ? List.of() : List.of(new Edit(0, size, slot, offset));
      return new File(target, edits, size, modifiedNs, name);
    }
  }

  /** The file that receives content. */
  public sealed interface Target {}

  /**
   * A file that the caller has leased.
   *
   * @param baseVersion CONFLICT if the content changed after this version; {@link
   *     ExtentCommand#LATEST} for any
   * @param release whether the lease ends
   */
  @Tag(1)
  public record Leased(long inode, long epoch, long baseVersion, boolean release)
      implements Target {}

  /**
   * A file that the commit creates. CONFLICT if the pack's chunk does not have the file's policy.
   *
   * @param policy text form, or empty to inherit from the directory or else the cluster
   */
  @Tag(2)
  public record Created(int mode, int uid, int gid, String policy) implements Target {}

  /**
   * One operation under a {@linkplain PosixCommand.Delegate delegation}, which happened at the
   * file's {@code modifiedNs}. It is refused unless all earlier ones were applied.
   *
   * @param sequence counts the operations of the hold from 1
   * @param inode the number of the inode that the command creates, if any, or the file that gets
   *     the content
   * @param command a change of names or attributes; null to replace the content of {@code inode}
   */
  @Tag(3)
  public record Delegated(
      PosixCommand.Hold hold, long sequence, long inode, @Nullable Command command)
      implements Target {}

  /**
   * The name to give a file, with its missing directories and its extended attributes.
   *
   * @param directories the path from {@code parent} to the file's directory. Missing ones are
   *     created with the file's owner. No symbolic link is followed.
   * @param modeAndKind the stored form of {@link #directoryMode} and {@link #isObject}
   */
  public record Name(
      long parent,
      List<String> directories,
      int modeAndKind,
      String name,
      Condition condition,
      List<Xattr> xattrs) {
    private static final int OBJECT = 1 << 16;

    private static final int XATTR_BYTES_PER_UNIT = 256;

    /** The weight of a directory. It keeps a command from creating more directories than files. */
    private static final int DIRECTORY_WEIGHT = 4;

    /**
     * @param isObject makes the missing directories {@link ObjectCommand#IMPLICIT}, and the file an
     *     object of the bucket {@code parent}
     */
    public Name(
        long parent,
        List<String> directories,
        int directoryMode,
        boolean isObject,
        String name,
        Condition condition,
        List<Xattr> xattrs) {
      this(parent, directories, directoryMode | (isObject ? OBJECT : 0), name, condition, xattrs);
    }

    /** A name directly in a directory, without extended attributes. */
    public static Name of(long parent, String name, boolean replace) {
      return new Name(
          parent, List.of(), 0, name, replace ? Condition.ANY : Condition.ABSENT, List.of());
    }

    /** Whether the sender is an S3 gateway, so that missing directories are implicit ones. */
    public boolean isObject() {
      return (modeAndKind & OBJECT) != 0;
    }

    /** The permission bits of the missing directories. */
    public int directoryMode() {
      return modeAndKind & ~OBJECT;
    }

    /** The cost of this name: 4 per directory, and 1 per started 256 bytes of each attribute. */
    public int weight() {
      return DIRECTORY_WEIGHT * directories.size()
          + xattrs.stream()
              .mapToInt(x -> Math.max(1, Math.ceilDiv(x.value().length, XATTR_BYTES_PER_UNIT)))
              .sum();
    }
  }

  /**
   * A precondition of a commit: the name must refer to this version of this file. The commit fails
   * with EXISTS if the name refers to anything else, and with NOT_FOUND if it is free.
   */
  public record Condition(long inode, long version) {
    /** The name may be free, or refer to anything but a directory. */
    public static final Condition ANY = new Condition(-1, 0);

    /** The name must be free. */
    public static final Condition ABSENT = new Condition(0, 0);

    /** Whether the name must refer to a certain file. */
    public boolean expectsFile() {
      return !equals(ANY) && !equals(ABSENT);
    }
  }

  /** An extended attribute, with the limits of {@link Command.SetXattr}. */
  public record Xattr(String name, byte[] value) {}

  /** Whether this commits anything but the one file {@link #inode}. */
  public boolean isPack() {
    return files.size() != 1
        || !(files.getFirst().target() instanceof Leased file)
        || file.inode() != inode;
  }

  public CommitFiles withNext(Allocation allocation) {
    return new CommitFiles(inode, epoch, parts, chunks, files, allocation);
  }
}
