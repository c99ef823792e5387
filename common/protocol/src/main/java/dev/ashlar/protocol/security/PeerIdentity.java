package dev.ashlar.protocol.security;

import java.math.BigInteger;
import java.time.Instant;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The holder of a certificate and its limits. Only the client role has limits.
 *
 * @param uid null, together with {@code gid}, for a trusted host that speaks for its local users
 * @param path the accessible subtree, absolute and normalized; null if none is named
 * @param volume the accessible volume; null if none is named
 * @param issued when the name was issued, by the CA's clock, in milliseconds. A renewal keeps this
 *     time, so a revocation also applies to the renewed certificate
 * @param renewed when this certificate was signed. It is valid from an earlier time, to allow for
 *     clock skew
 * @param groups the supplementary groups of {@code uid}
 */
public record PeerIdentity(
    String name,
    IdentityRole role,
    @Nullable Integer uid,
    @Nullable Integer gid,
    @Nullable String path,
    @Nullable String volume,
    boolean readOnly,
    BigInteger serial,
    Instant issued,
    Instant renewed,
    Instant expires,
    List<Integer> groups) {
  /** The most supplementary groups. */
  public static final int MAX_GROUPS = 256;

  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9_][A-Za-z0-9._@-]{0,63}");
  private static final int MAX_PATH_LENGTH = 1024;

  public PeerIdentity {
    checkName(name);
    groups = List.copyOf(groups);
    if (groups.size() > MAX_GROUPS || (uid == null && !groups.isEmpty())) {
      throw new IllegalArgumentException(
          "Supplementary groups need a uid, and there can be at most " + MAX_GROUPS);
    }
    if ((uid == null) != (gid == null)) {
      throw new IllegalArgumentException("A uid and a gid must be given together");
    }
    if (role != IdentityRole.CLIENT
        && (uid != null || path != null || volume != null || readOnly)) {
      throw new IllegalArgumentException(
          "Only the client role can have a uid, path, volume or read-only limit");
    }
    if (path != null && !isNormalized(path)) {
      throw new IllegalArgumentException(
          "The path limit '"
              + path
              + "' must be absolute, without '.', '..' or empty components, and have at most "
              + MAX_PATH_LENGTH
              + " characters");
    }
  }

  public PeerIdentity(
      String name,
      IdentityRole role,
      @Nullable Integer uid,
      @Nullable Integer gid,
      @Nullable String path,
      @Nullable String volume,
      boolean readOnly,
      BigInteger serial,
      Instant issued,
      Instant expires) {
    this(name, role, uid, gid, path, volume, readOnly, serial, issued, issued, expires, List.of());
  }

  /** An identity without limits that is not yet tied to a certificate. */
  public static PeerIdentity of(String name, IdentityRole role) {
    Instant noExpiry = Instant.ofEpochMilli(Long.MAX_VALUE);
    return new PeerIdentity(
        name, role, null, null, null, null, false, BigInteger.ZERO, Instant.EPOCH, noExpiry);
  }

  /** Throws IllegalArgumentException unless an identity can have this name. */
  public static void checkName(String name) {
    if (!NAME.matcher(name).matches()) {
      throw new IllegalArgumentException(
          "Invalid identity name '"
              + name
              + "': use up to 64 letters, digits and . _ @ -, starting with a letter or digit");
    }
  }

  private static boolean isNormalized(String path) {
    String closed = path + "/";
    return path.equals("/")
        || (path.startsWith("/")
            && path.length() <= MAX_PATH_LENGTH
            && !closed.contains("//")
            && !closed.contains("/./")
            && !closed.contains("/../")
            && !closed.contains("\0"));
  }

  public PeerIdentity withUser(int newUid, int newGid) {
    return new PeerIdentity(
        name, role, newUid, newGid, path, volume, readOnly, serial, issued, renewed, expires,
        groups);
  }

  public PeerIdentity withGroups(List<Integer> ids) {
    return new PeerIdentity(
        name, role, uid, gid, path, volume, readOnly, serial, issued, renewed, expires, ids);
  }

  public PeerIdentity withPath(@Nullable String limit) {
    return new PeerIdentity(
        name, role, uid, gid, limit, volume, readOnly, serial, issued, renewed, expires, groups);
  }

  public PeerIdentity withVolume(@Nullable String limit) {
    return new PeerIdentity(
        name, role, uid, gid, path, limit, readOnly, serial, issued, renewed, expires, groups);
  }

  public PeerIdentity withReadOnly(boolean limit) {
    return new PeerIdentity(
        name, role, uid, gid, path, volume, limit, serial, issued, renewed, expires, groups);
  }

  public PeerIdentity withCertificate(
      BigInteger number, Instant firstIssue, Instant signed, Instant until) {
    return new PeerIdentity(
        name, role, uid, gid, path, volume, readOnly, number, firstIssue, signed, until, groups);
  }

  /** For logs and messages, such as {@code client 'alice'}. */
  @Override
  public String toString() {
    return role.label() + " '" + name + "'";
  }
}
