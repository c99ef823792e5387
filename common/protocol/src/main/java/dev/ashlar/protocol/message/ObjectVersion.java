package dev.ashlar.protocol.message;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The identity of a version of an object, which its extended attribute {@link #XATTR} holds.
 *
 * @param id orders the versions of a key, the newest first; 0 for a file without the attribute
 * @param isNull whether clients know it as the version "null"
 * @param latest whether it is the newest of its key. Replies have this, and it is not stored
 */
public record ObjectVersion(long id, boolean isNull, boolean deleteMarker, boolean latest) {
  public static final String XATTR = ObjectCommand.XATTR_PREFIX + "version";
  public static final String NULL = "null";

  /** The start of the names that a versioned bucket reserves. */
  public static final String RESERVED = ".s3-version";

  /** The directory of a bucket that has its old versions. */
  public static final String DIRECTORY = RESERVED + "s";

  private static final Pattern FORMAT =
      Pattern.compile("([0-7][0-9a-f]{15})( null)?( marker)?( latest)?");

  /** Users can write the attribute, so one that cannot be parsed counts as missing. */
  public static ObjectVersion parse(byte @Nullable [] value) {
    Matcher m = FORMAT.matcher(value == null ? "" : new String(value, US_ASCII));
    return m.matches()
        ? new ObjectVersion(
            parseId(m.group(1)), m.group(2) != null, m.group(3) != null, m.group(4) != null)
        : new ObjectVersion(0, true, false, false);
  }

  /** Returns -1 unless the text is the form of an id. */
  public static long parseId(String text) {
    return text.length() == 16 && FORMAT.matcher(text).matches()
        ? HexFormat.fromHexDigitsToLong(text)
        : -1;
  }

  public static String format(long id) {
    return HexFormat.of().toHexDigits(id);
  }

  /** The id of the version that a commit has created, which the masters derive from its ctime. */
  public static long idOf(Attr committed) {
    return Long.MAX_VALUE - committed.changedNs();
  }

  /** What S3 calls the version id. */
  public String name() {
    return isNull ? NULL : format(id);
  }

  public byte[] toBytes() {
    return (format(id)
            + (isNull ? " null" : "")
            + (deleteMarker ? " marker" : "")
            + (latest ? " latest" : ""))
        .getBytes(US_ASCII);
  }
}
