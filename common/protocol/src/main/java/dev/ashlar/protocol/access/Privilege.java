package dev.ashlar.protocol.access;

import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;

/** A class of requests, and the identities that may send them. */
public enum Privilege {
  ANY("any credentials"),
  /** The masters also check the permissions of each file. */
  READ_FILES("the client, admin or master role"),
  WRITE_FILES("the client, admin or master role without --read-only"),
  /** The reply can reveal any file's name or content. */
  READ_ALL("the admin or master role, or the client role without a uid, path or volume"),
  /** The reply can give the right to change any file. */
  WRITE_ALL(
      "the admin or master role, or the client role without a uid, path, volume or --read-only"),
  OBSERVE("the admin or master role"),
  ADMIN("the admin role"),
  /** What a job for a site needs beyond the rights of a client. */
  REPLICATE("the admin or replication role"),
  MASTER("the master role"),
  CHUNK_SERVER("the chunk-server role"),
  SERVER("the master or chunk-server role"),
  /** Replies, and requests that are missing from the {@link RoleTable}. */
  NONE("a privilege that no role has");

  private final String requirement;

  Privilege(String requirement) {
    this.requirement = requirement;
  }

  /** Completes the sentence "This needs ...". */
  public String requirement() {
    return requirement;
  }

  public boolean isGrantedTo(PeerIdentity peer) {
    IdentityRole role = peer.role();
    return switch (this) {
      case ANY -> true;
      case READ_FILES -> role != IdentityRole.CHUNK_SERVER;
      case WRITE_FILES -> role != IdentityRole.CHUNK_SERVER && !peer.readOnly();
      case READ_ALL -> role != IdentityRole.CHUNK_SERVER && !Caller.of(peer).isRestricted();
      case WRITE_ALL -> READ_ALL.isGrantedTo(peer) && !peer.readOnly();
      case OBSERVE -> role == IdentityRole.ADMIN || role == IdentityRole.MASTER;
      case ADMIN -> role == IdentityRole.ADMIN;
      case REPLICATE -> role == IdentityRole.ADMIN || role == IdentityRole.REPLICATION;
      case MASTER -> role == IdentityRole.MASTER;
      case CHUNK_SERVER -> role == IdentityRole.CHUNK_SERVER;
      case SERVER -> role == IdentityRole.MASTER || role == IdentityRole.CHUNK_SERVER;
      case NONE -> false;
    };
  }
}
