package dev.ashlar.protocol.message;

import java.util.regex.Pattern;

/**
 * What an {@link AccessKey} is limited to, beyond its buckets.
 *
 * @param prefix of the keys of all objects that it can use
 * @param noDelete whether it can neither delete nor overwrite data
 * @param expiresMs 0 for never
 * @param owner UID:GID of the files and directories that it creates; empty for the gateway's user
 * @param noBypass whether it lacks the right to bypass governance mode. Keys from before feature
 *     level 8 have that right
 */
public record KeyLimits(
    String prefix, boolean noDelete, long expiresMs, String owner, boolean noBypass) {
  public static final KeyLimits NONE = new KeyLimits("", false, 0, "", false);

  /** Among the extended attributes of a commit, this names the owner of a new object. */
  public static final String OWNER_XATTR = "ashlar.owner";

  public static final Pattern OWNER = Pattern.compile("(\\d{1,9}):(\\d{1,9})");

  /** Whether the key may delete, or shorten the retention of, a version in governance mode. */
  public boolean bypassesGovernance() {
    return !noBypass && !noDelete;
  }
}
