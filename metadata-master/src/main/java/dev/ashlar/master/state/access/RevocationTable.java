package dev.ashlar.master.state.access;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.SecurityReply;
import java.util.List;

/** The revoked identities. Entries are never removed, and their times only grow. */
public final class RevocationTable {
  /** Keeps the list within one message. */
  private static final int MAX_NAMES = 40_000;

  /** Lets servers poll for changes with one read. */
  record Head(int names, long digest) {}

  private RevocationTable() {}

  private static Head head(Tables t) {
    return t.getOrDefault(Head.class, Table.REVOCATION_HEAD.key(), new Head(0, 0));
  }

  public static SecurityReply.Revocations revoke(Changes c, String name, long issuedUntilMs) {
    Inodes.validName(c, name);
    Head head = head(c);
    byte[] key = Table.REVOCATIONS.key(name);
    SecurityReply.Revocation old = c.get(SecurityReply.Revocation.class, key);
    if (old == null && head.names == MAX_NAMES) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "At most "
              + MAX_NAMES
              + " names can be revoked: replace the certificate authority instead");
    }
    SecurityReply.Revocation entry =
        new SecurityReply.Revocation(
            name, old == null ? issuedUntilMs : Math.max(old.issuedUntilMs(), issuedUntilMs));
    // A time instead of a counter, which would repeat after a backup is restored.
    long digest = Math.max(head.digest + 1, c.nowNs());
    c.put(key, entry);
    c.put(Table.REVOCATION_HEAD.key(), new Head(head.names + (old == null ? 1 : 0), digest));
    return new SecurityReply.Revocations(List.of(entry), digest);
  }

  /** The last time of issue for which a name is revoked, or -1. */
  static long revokedUntilMs(Tables t, String name) {
    SecurityReply.Revocation entry =
        t.get(SecurityReply.Revocation.class, Table.REVOCATIONS.key(name));
    return entry == null ? -1 : entry.issuedUntilMs();
  }

  /** All entries, or none if the caller knows them. */
  public static SecurityReply.Revocations list(Tables t, long knownDigest) {
    long digest = head(t).digest;
    return new SecurityReply.Revocations(
        digest == knownDigest
            ? List.of()
            : t.rows(SecurityReply.Revocation.class, Table.REVOCATIONS.key()),
        digest);
  }
}
