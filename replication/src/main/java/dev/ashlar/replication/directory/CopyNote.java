package dev.ashlar.replication.directory;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import java.util.List;
import java.util.stream.Stream;

/**
 * The state that a replication job stores at its copy of a directory, besides the files: the
 * source's quotas, the settings that the job has copied, and how far it has set the object locks.
 * Paths start at the top of the copy. Fields may only be appended.
 *
 * @param lockedUpTo the identity of the last round whose object locks have been set, or 0
 * @param quotas the quotas of the source. They would stop rounds, so only a promotion sets them
 * @param settings the kinds and paths of the settings that came from the source
 * @param lacks describes the things that could not be copied
 * @param hasGaps whether older files may lack their locks, so that the next round looks at all
 */
public record CopyNote(
    long lockedUpTo,
    List<Quota> quotas,
    List<String> settings,
    List<String> lacks,
    boolean hasGaps) {
  public static final CopyNote NONE = new CopyNote(0, List.of(), List.of(), List.of(), false);
  static final String TOO_LARGE =
      "some quotas and settings, because their paths are too long together";
  private static final int MAX_BYTES = 64 << 10;

  public record Quota(String path, long maxBytes, long maxFiles) {}

  public static CopyNote read(AshlarFileSystem fs, long top) throws AshlarException {
    byte[] stored =
        Calls.orNull(() -> fs.getxattr(top, BucketXattrs.COPY_NOTE), ErrorCode.NO_ATTRIBUTE);
    try {
      return stored == null ? NONE : RecordCodec.decode(CopyNote.class, stored);
    } catch (DecodeException e) {
      return NONE; // the job's credentials can write anything here
    }
  }

  void write(AshlarFileSystem fs, long top) throws AshlarException {
    fs.setxattr(top, BucketXattrs.COPY_NOTE, encode(), false, false);
  }

  byte[] encode() {
    byte[] bytes = RecordCodec.encode(this);
    if (bytes.length <= MAX_BYTES) {
      return bytes;
    }
    List<String> first =
        Stream.concat(Stream.of(TOO_LARGE), shortened(lacks).stream()).distinct().toList();
    return new CopyNote(lockedUpTo, shortened(quotas), shortened(settings), first, hasGaps)
        .encode();
  }

  private static <T> List<T> shortened(List<T> list) {
    return list.subList(0, list.size() * 3 / 4);
  }
}
