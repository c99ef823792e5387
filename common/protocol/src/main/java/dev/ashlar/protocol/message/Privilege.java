package dev.ashlar.protocol.message;

/** A class of requests. {@code RoleTable} decides which identities have each privilege. */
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
  /** Replies, and requests without {@link Needs}. */
  NONE("a privilege that no role has");

  private final String requirement;

  Privilege(String requirement) {
    this.requirement = requirement;
  }

  /** Completes the sentence "This needs ...". */
  public String requirement() {
    return requirement;
  }
}
