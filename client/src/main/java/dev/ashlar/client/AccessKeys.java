package dev.ashlar.client;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.previous.LevelGates;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.AccessKey;
import dev.ashlar.protocol.message.KeyLimits;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectRequest;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The keys with which S3 clients sign their requests. Get this object from {@link
 * AshlarFileSystem#accessKeys}. In a secure cluster, all but {@link #verify} need admin
 * credentials. Thread-safe.
 */
public final class AccessKeys {
  private static final String ID_CHARACTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
  private static final String SECRET_CHARACTERS = ID_CHARACTERS + "abcdefghijklmnopqrstuvwxyz0189";

  private final ClientServices services;

  /** A new key. The cluster never shows its secret again. */
  public record Created(AccessKey key, String secret) {}

  AccessKeys(ClientServices services) {
    this.services = services;
  }

  /**
   * Creates a key that is limited to some buckets. From feature level 8, it cannot bypass
   * governance mode.
   *
   * @param buckets those that the key can use; empty for all
   */
  public Created create(String name, List<String> buckets, boolean readOnly)
      throws AshlarException {
    boolean noBypass = LevelGates.canDenyBypass(services.level().current());
    return create(name, buckets, readOnly, new KeyLimits("", false, 0, "", noBypass));
  }

  /** Creates a key with limits. {@link KeyLimits#noBypass} needs feature level 8. */
  public Created create(String name, List<String> buckets, boolean readOnly, KeyLimits limits)
      throws AshlarException {
    AccessKey key =
        new AccessKey(
            "AK" + random(ID_CHARACTERS, 18), name, buckets, readOnly, services.world().wallMs());
    return add(key, random(SECRET_CHARACTERS, 40), limits);
  }

  /** Creates a key with a given id and secret. Fails with EXISTS if its name or id is taken. */
  public Created add(AccessKey key, String secret, KeyLimits limits) throws AshlarException {
    if (limits.noBypass()) {
      LevelGates.requireDenyBypass(services.level().current());
    }
    ObjectCommand.CreateAccessKey create = new ObjectCommand.CreateAccessKey(key, secret);
    services
        .masters()
        .run(
            limits.equals(KeyLimits.NONE)
                ? create
                : new ObjectCommand.CreateLimitedKey(create, limits));
    return new Created(key, secret);
  }

  private String random(String characters, int length) {
    StringBuilder text = new StringBuilder();
    services
        .world()
        .secure()
        .ints(length, 0, characters.length())
        .forEach(i -> text.append(characters.charAt(i)));
    return text.toString();
  }

  /** All keys, by name. */
  public List<AccessKey> list() throws AshlarException {
    return services
        .masters()
        .query(new ObjectRequest.ListAccessKeys(), ObjectReply.AccessKeys.class)
        .keys()
        .stream()
        .sorted(Comparator.comparing(AccessKey::name))
        .toList();
  }

  /** Removes the key with this id. */
  public void remove(String id) throws AshlarException {
    services.masters().run(new ObjectCommand.RemoveAccessKey(id));
  }

  /** See {@link ObjectRequest.Verify}. */
  public ObjectReply.Verified verify(String id, String scope, String text, String signature)
      throws AshlarException {
    return services
        .masters()
        .query(new ObjectRequest.Verify(id, scope, text, signature), ObjectReply.Verified.class);
  }

  /** The limits of the keys that have any, by their ids. */
  public Map<String, KeyLimits> limits() throws AshlarException {
    ObjectReply.LimitedKeys all =
        services.masters().query(new ObjectRequest.ListKeyLimits(), ObjectReply.LimitedKeys.class);
    return IntStream.range(0, all.ids().size())
        .boxed()
        .collect(Collectors.toMap(all.ids()::get, all.limits()::get));
  }

  /** See {@link ObjectRequest.Authenticate}. */
  public ObjectReply.Authenticated authenticate(
      String id, String scope, String text, String signature) throws AshlarException {
    return services
        .masters()
        .query(
            new ObjectRequest.Authenticate(new ObjectRequest.Verify(id, scope, text, signature)),
            ObjectReply.Authenticated.class);
  }
}
