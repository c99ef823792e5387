package dev.ashlar.volume.previous;

import dev.ashlar.protocol.internal.volume.VolumeFiles;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Identifies the latest writer of a volume, in an extended attribute of its log file. Stored as
 * {@code ID[:DETAIL] PROCESS}.
 *
 * @param detail for a gateway its endpoint and process; for the background cleaner the id of the
 *     last other writer; otherwise empty
 * @param process a description for operators
 */
public record WriterToken(WriterId id, String detail, String process) {
  public static final String CLEANER = VolumeFiles.CLEANER_PROCESS;

  private static final Pattern FORMAT = Pattern.compile("([^: ]*):?([^ ]*) ?(.*)", Pattern.DOTALL);

  public static WriterToken parse(String text) {
    Matcher parts = FORMAT.matcher(text);
    var _ = parts.matches(); // the pattern matches any text
    return new WriterToken(WriterId.parse(parts.group(1)), parts.group(2), parts.group(3));
  }

  /** Replaces the token of a writer that is detached by force. */
  public static WriterToken detached(String random) {
    return new WriterToken(
        new WriterId(WriterId.Kind.DETACHED, "", random), "", "a writer that is being detached");
  }

  public boolean isCleaner() {
    return process.equals(CLEANER);
  }

  /** The id of the last writer that could change what clients read. */
  public WriterId lastWriter() {
    return isCleaner() ? WriterId.parse(detail) : id;
  }

  @Override
  public String toString() {
    return id + (detail.isEmpty() ? "" : ":" + detail) + " " + process;
  }
}
