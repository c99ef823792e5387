package dev.ashlar.volume;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.VolumeFiles;
import java.nio.charset.StandardCharsets;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Identifies the latest writer of a volume, in an extended attribute of its log file. Stored as
 * {@code ID[:DETAIL] PROCESS}.
 *
 * @param id random; that of a movable mapping ends with {@link #MOVABLE}
 * @param detail for a gateway its {@link GatewayEndpoint}; for the background cleaner the id of the
 *     last other writer; otherwise empty
 * @param process a description for operators
 */
record WriterToken(String id, String detail, String process) {
  static final String CLEANER = VolumeFiles.CLEANER_PROCESS;

  static final String MOVABLE = ".movable";
  private static final String DETACHED_PREFIX = "detached-";

  private static final Pattern FORMAT = Pattern.compile("([^: ]*):?([^ ]*) ?(.*)", Pattern.DOTALL);

  static WriterToken parse(String text) {
    Matcher parts = FORMAT.matcher(text);
    var _ = parts.matches(); // the pattern matches any text
    return new WriterToken(parts.group(1), parts.group(2), parts.group(3));
  }

  /** Replaces the token of a writer that is detached by force. */
  static WriterToken detached(String id) {
    return new WriterToken(DETACHED_PREFIX + id, "", "a writer that is being detached");
  }

  boolean isDetached() {
    return lastWriter().startsWith(DETACHED_PREFIX);
  }

  boolean isOfMovableMapping() {
    return id.endsWith(MOVABLE);
  }

  boolean isCleaner() {
    return process.equals(CLEANER);
  }

  /** The id of the last writer that could change what clients read. */
  String lastWriter() {
    return isCleaner() ? detail : id;
  }

  /** Ends the lease of a log. Returns false if this is no longer its token. */
  boolean tryBreakLease(Catalog catalog, long inode) throws AshlarException {
    byte[] expected = toString().getBytes(StandardCharsets.UTF_8);
    return Calls.attempt(
        () -> catalog.fs.internal().breakLease(inode, Catalog.WRITER, expected),
        ErrorCode.CONFLICT);
  }

  @Override
  public String toString() {
    return id + (detail.isEmpty() ? "" : ":" + detail) + " " + process;
  }
}
