package dev.ashlar.master.state.object;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.message.AccessKey;
import dev.ashlar.protocol.message.KeyLimits;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.protocol.security.SignatureV4;
import java.util.List;
import java.util.stream.Stream;

/** The keys for S3 gateways. */
public final class AccessKeyTable {
  private static final int MAX_PREFIX_BYTES = 256;

  record Row(AccessKey key, String secret) {}

  /** The value of KEY_LIMITS for a key with the right to bypass governance mode. */
  private record BypassingRow(String prefix, boolean noDelete, long expiresMs, String owner) {}

  private AccessKeyTable() {}

  static void create(Changes c, ObjectCommand.CreateAccessKey m) {
    AccessKey key = m.key();
    if (key.buckets().size() > AccessKey.MAX_BUCKETS
        || !Stream.concat(Stream.of(key.id(), key.name(), m.secret()), key.buckets().stream())
            .allMatch(AccessKeyTable::isValid)) {
      throw new Refusal(
          ErrorCode.INVALID,
          "A key has at most "
              + AccessKey.MAX_BUCKETS
              + " buckets, and names of 1 to "
              + AccessKey.MAX_LENGTH
              + " characters");
    }
    List<AccessKey> all = list(c);
    if (all.stream()
        .anyMatch(other -> other.name().equals(key.name()) || other.id().equals(key.id()))) {
      throw new Refusal(
          ErrorCode.EXISTS,
          "There is already a key '" + key.name() + "': remove it, or choose another name");
    }
    if (all.size() >= AccessKey.MAX_KEYS) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "A cluster has at most " + AccessKey.MAX_KEYS + " keys: remove one first");
    }
    c.put(Table.ACCESS_KEYS.key(key.id()), new Row(key, m.secret()));
  }

  static void create(Changes c, ObjectCommand.CreateLimitedKey m) {
    KeyLimits limits = m.limits();
    if (FileNames.toBytes(limits.prefix()).length > MAX_PREFIX_BYTES
        || !(limits.owner().isEmpty() || KeyLimits.OWNER.matcher(limits.owner()).matches())) {
      throw new Refusal(
          ErrorCode.INVALID,
          "The prefix of a key has at most "
              + MAX_PREFIX_BYTES
              + " bytes, and its owner is UID:GID");
    }
    create(c, m.key());
    c.put(
        Table.KEY_LIMITS.key(m.key().key().id()),
        limits.noBypass() && c.level() >= FeatureLevel.GOVERNANCE_RIGHT
            ? limits
            : new BypassingRow(
                limits.prefix(), limits.noDelete(), limits.expiresMs(), limits.owner()));
  }

  public static void remove(Changes c, String id) {
    c.delete(Table.ACCESS_KEYS.key(existing(c, id).key.id()));
    c.delete(Table.KEY_LIMITS.key(id));
  }

  public static ObjectReply.LimitedKeys limits(Tables t) {
    List<Tables.Found<KeyLimits>> all = t.all(KeyLimits.class, Table.KEY_LIMITS.key());
    return new ObjectReply.LimitedKeys(
        all.stream().map(found -> Keys.name(found.key(), 0)).toList(),
        all.stream().map(Tables.Found::row).toList());
  }

  public static List<AccessKey> list(Tables t) {
    return t.rows(Row.class, Table.ACCESS_KEYS.key()).stream().map(Row::key).toList();
  }

  public static ObjectReply.ExportedKeys export(Tables t) {
    return new ObjectReply.ExportedKeys(
        t.rows(Row.class, Table.ACCESS_KEYS.key()).stream()
            .map(row -> new ObjectReply.ExportedKey(row.key, row.secret, limits(t, row.key.id())))
            .toList());
  }

  private static KeyLimits limits(Tables t, String id) {
    return t.getOrDefault(KeyLimits.class, Table.KEY_LIMITS.key(id), KeyLimits.NONE);
  }

  /** For gateways that know no limits. */
  public static ObjectReply.Verified verify(Tables t, ObjectRequest.Verify m) {
    ObjectReply.Authenticated result = authenticate(t, m);
    // The gateways that ask in this way know no object lock, and so bypass nothing.
    if (!result.limits().equals(new KeyLimits("", false, 0, "", result.limits().noBypass()))) {
      throw new Refusal(ErrorCode.NOT_FOUND, "This key has limits, and needs a newer gateway");
    }
    return result.signer();
  }

  public static ObjectReply.Authenticated authenticate(Tables t, ObjectRequest.Verify m) {
    Row row = existing(t, m.id());
    boolean version2 = m.scope().isEmpty();
    byte[] signingKey = version2 ? new byte[0] : SignatureV4.signingKey(row.secret, m.scope());
    if (!(version2
        ? SignatureV4.matchesVersion2(row.secret, m.text(), m.signature())
        : SignatureV4.matches(signingKey, m.text(), m.signature()))) {
      throw new Refusal(ErrorCode.CONFLICT, "The signature does not match");
    }
    return new ObjectReply.Authenticated(
        new ObjectReply.Verified(row.key, signingKey), limits(t, m.id()));
  }

  private static Row existing(Tables t, String id) {
    Row row = isValid(id) ? t.get(Row.class, Table.ACCESS_KEYS.key(id)) : null;
    if (row == null) {
      throw new Refusal(ErrorCode.NOT_FOUND, "There is no such access key");
    }
    return row;
  }

  private static boolean isValid(String text) {
    return !text.isEmpty() && text.length() <= AccessKey.MAX_LENGTH;
  }
}
