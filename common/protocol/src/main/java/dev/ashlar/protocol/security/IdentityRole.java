package dev.ashlar.protocol.security;

import java.util.Locale;

/** The role that a certificate grants. The order is stored in the Raft log: append only. */
public enum IdentityRole {
  MASTER,
  CHUNK_SERVER,
  ADMIN,
  CLIENT,

  /** A client without limits that can also copy S3 keys and quotas between sites. */
  REPLICATION;

  /** The spelling in certificates and on the command line, such as {@code chunk-server}. */
  public String label() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /** The inverse of {@link #label}; throws IllegalArgumentException for other text. */
  public static IdentityRole parse(String label) {
    for (IdentityRole role : values()) {
      if (role.label().equals(label)) {
        return role;
      }
    }
    throw new IllegalArgumentException(
        "Unknown role '" + label + "': use master, chunk-server, admin, client or replication");
  }
}
