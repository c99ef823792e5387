package dev.ashlar.replication.site;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.AccessKey;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectReply.ExportedKey;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.protocol.message.ReplicaState.Role;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.replication.previous.PreviousRelease;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Replicates S3 access keys from the site in use to the other site of a replication job, the
 * <i>copy</i>. It replaces or removes only keys that both sites have had, so the copy keeps its
 * own. An instance serves one round, or transfer, of the job.
 */
final class SiteKeys {
  private final SiteAccess from;
  private final SiteAccess to;
  private SiteJob source;
  private SiteJob target;

  SiteKeys(SiteAccess from, SiteJob source, SiteAccess to, SiteJob target) {
    this.from = from;
    this.source = source;
    this.to = to;
    this.target = target;
  }

  /** The record of the site in use, as {@link #copy} has left it. */
  SiteJob source() {
    return source;
  }

  /** The same for the copy. */
  SiteJob target() {
    return target;
  }

  static void requireAccess(SiteAccess home, SiteAccess peer) throws AshlarException {
    for (SiteAccess site : List.of(home, peer)) {
      if (!Calls.attempt(() -> keys(site), ErrorCode.PERMISSION)) {
        throw new AshlarException(
            ErrorCode.PERMISSION,
            "--s3-keys needs credentials with the admin or replication role at "
                + site.address
                + ": get them there from 'ashlar invite NAME --replication' or 'ashlar security issue'");
      }
    }
  }

  private static Map<String, ExportedKey> keys(SiteAccess site) throws AshlarException {
    Map<String, ExportedKey> keys = new TreeMap<>();
    site.channel()
        .query(new ObjectRequest.ExportAccessKeys(), ObjectReply.ExportedKeys.class)
        .keys()
        .forEach(each -> keys.put(each.key().id(), each));
    return keys;
  }

  /** Returns what the copy still lacks, for people. Keys never hold up the data. */
  List<String> copy() throws AshlarException {
    return !source.scope().s3Keys()
        ? List.of()
        : Calls.orElse(
            () -> copy(keys(from), keys(to)),
            List.of(
                "the S3 keys, which need credentials with the admin or replication role at both sites"),
            ErrorCode.PERMISSION);
  }

  private List<String> copy(Map<String, ExportedKey> wanted, Map<String, ExportedKey> present)
      throws AshlarException {
    Set<String> shared = new TreeSet<>(target.sharedKeys());
    for (String id : target.sharedKeys()) {
      if (target.role() == Role.DEMOTED
          && source.sharedKeys().contains(id)
          && !present.containsKey(id)) {
        remove(from, wanted, id); // it was removed there after the last round
      }
      if (!wanted.containsKey(id)) {
        remove(to, present, id);
        shared.remove(id);
      }
    }
    List<ExportedKey> replaced =
        wanted.values().stream()
            .filter(
                key -> shared.contains(key.key().id()) && isNewer(key, present.get(key.key().id())))
            .toList();
    // A key is in both records only while both sites have it, or a kill would look like its
    // removal.
    replaced.forEach(key -> shared.remove(key.key().id()));
    shared.retainAll(present.keySet());
    record(List.copyOf(shared));
    for (ExportedKey key : replaced) {
      remove(to, present, key.key().id());
    }
    // The copy's record names a key before it arrives, so that a kill cannot make it the copy's
    // own.
    Set<String> expected = new TreeSet<>(shared);
    wanted.keySet().stream().filter(id -> !present.containsKey(id)).forEach(expected::add);
    recordAtTarget(List.copyOf(expected));
    List<String> lacks = new ArrayList<>();
    for (ExportedKey key : wanted.values()) {
      String id = key.key().id();
      ExportedKey other = present.get(id);
      if (key.limits().noBypass() && PreviousRelease.ignoresGovernanceRight(to.fs)) {
        lacks.add(
            "the S3 key "
                + id
                + ", which could bypass governance mode there: run 'ashlar upgrade' there");
      } else if (other == null ? create(key) : isSame(key, other)) {
        shared.add(id);
      } else {
        lacks.add(
            "the S3 key "
                + id
                + (other == null
                    ? ", because it has no room for it: remove other keys there"
                    : ", because it has another key with that id: remove one of them"));
      }
    }
    record(List.copyOf(shared));
    return lacks;
  }

  private static boolean isNewer(ExportedKey key, @Nullable ExportedKey other) {
    return other != null && !isSame(key, other) && other.key().createdMs() < key.key().createdMs();
  }

  private static boolean isSame(ExportedKey one, ExportedKey other) {
    return one.secret().equals(other.secret())
        && one.limits().equals(other.limits())
        && one.key().readOnly() == other.key().readOnly()
        && one.key().buckets().equals(other.key().buckets());
  }

  private static void remove(SiteAccess site, Map<String, ExportedKey> keys, String id)
      throws AshlarException {
    if (keys.remove(id) != null) {
      var _ = Calls.attempt(() -> site.fs.accessKeys().remove(id), ErrorCode.NOT_FOUND);
    }
  }

  private void recordAtTarget(List<String> shared) throws AshlarException {
    if (!target.sharedKeys().equals(shared)) {
      target = to.store(target.withSharedKeys(shared));
    }
  }

  private void record(List<String> shared) throws AshlarException {
    recordAtTarget(shared);
    if (!source.sharedKeys().equals(shared)) {
      source = from.store(source.withSharedKeys(shared));
    }
  }

  /** If another key has its name, it is named after its id. */
  private boolean create(ExportedKey exported) throws AshlarException {
    AccessKey key = exported.key();
    for (String name : List.of(key.name(), key.id())) {
      AccessKey named =
          new AccessKey(key.id(), name, key.buckets(), key.readOnly(), key.createdMs());
      if (Calls.attempt(
          () -> to.fs.accessKeys().add(named, exported.secret(), exported.limits()),
          ErrorCode.EXISTS,
          ErrorCode.TOO_LARGE)) {
        return true;
      }
    }
    return false;
  }
}
