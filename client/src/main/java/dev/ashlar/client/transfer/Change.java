package dev.ashlar.client.transfer;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.protocol.message.CommitFiles;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One record of a snapshot replication stream; see docs/design/FORMATS.md. Fields may only be
 * appended.
 *
 * <p>A <em>base path</em> names an object by where it was in the base snapshot, so it does not
 * depend on the order of the records. All {@link Detach} records come first, and all {@link Update}
 * records last. The stream of a volume has only {@link Data} and {@link Hole} between its header
 * and its end.
 */
public sealed interface Change {
  /** The most bytes in one {@link Data}. */
  int MAX_DATA_BYTES = 1 << 20;

  /** The bytes of content in this record. */
  default int dataBytes() {
    return this instanceof Data data ? data.bytes().length : 0;
  }

  /**
   * The attributes of an object.
   *
   * @param mode the whole st_mode
   * @param target the target of a symbolic link, else empty
   * @param policy the policy of a file; empty in a stream, whose receiver has its own policies
   */
  record Metadata(
      int mode,
      int uid,
      int gid,
      long modifiedNs,
      long size,
      long rdev,
      String target,
      String policy,
      List<CommitFiles.Xattr> xattrs) {
    NodeType type() {
      return NodeType.ofMode(mode);
    }
  }

  /**
   * The first record.
   *
   * @param base the name of the snapshot that the receiver must have, with that of its volume if it
   *     is the origin of a clone; empty for a full stream
   * @param volumeBytes the size of a volume; 0 for a directory
   */
  @Tag(1)
  record Header(String name, long guid, String base, long baseGuid, long volumeBytes)
      implements Change {
    /** Identifies the transfer, so that an interrupted one can be resumed. */
    public long transfer() {
      return transfer(guid, baseGuid);
    }

    static long transfer(long guid, long baseGuid) {
      return 31 * guid + baseGuid;
    }
  }

  /**
   * Removes a name.
   *
   * @param needed whether the object, or one below it, may get another name
   */
  @Tag(2)
  record Detach(String basePath, boolean needed) implements Change {}

  /** Makes a directory of the base the current one. */
  @Tag(3)
  record Enter(String basePath) implements Change {}

  /** Gives an object of the base a name in the current directory. */
  @Tag(4)
  record Attach(String name, String basePath) implements Change {}

  /**
   * Creates an object in the current directory. Its content follows, if it has any, and then {@link
   * Close}.
   *
   * @param link if not 0, the number by which {@link Link} and {@link Clone} refer to it
   */
  @Tag(5)
  record Create(String name, Metadata metadata, long link) implements Change {}

  /** A further name of a file that an earlier record has created with this link number. */
  @Tag(6)
  record Link(String name, long link) implements Change {}

  /** Changes an object of the base. The changed ranges of a file follow, and then {@link Close}. */
  @Tag(7)
  record Update(String basePath, Metadata metadata) implements Change {}

  /** The ranges of a file or volume come in ascending order. */
  @Tag(8)
  record Data(long offset, byte[] bytes) implements Change {}

  /** A range of the open file that reads as zeros. */
  @Tag(9)
  record Hole(long offset, long length) implements Change {}

  /** Ends the last {@link Create} or {@link Update} that is still open. */
  @Tag(10)
  record Close() implements Change {}

  /**
   * The last record.
   *
   * @param root the attributes of the directory; null for a volume, and to leave them alone
   */
  @Tag(11)
  record End(@Nullable Metadata root) implements Change {}

  /**
   * A range of a file that shares data which the receiver already has. Only for sinks that
   * {@linkplain ChangeSink#acceptsClones accept} it.
   *
   * @param basePath the file of the base that has the data; empty if it is a new file
   * @param link the number from the {@link Create} of that new file
   */
  @Tag(12)
  record Clone(long offset, long length, String basePath, long link, long sourceOffset)
      implements Change {}

  /** The failure for records that no sender would write. */
  static AshlarException invalid(String reason) {
    return new AshlarException(ErrorCode.INVALID, "The stream is invalid: " + reason);
  }
}
