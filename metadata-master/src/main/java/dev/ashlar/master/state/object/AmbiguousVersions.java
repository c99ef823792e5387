package dev.ashlar.master.state.object;

import dev.ashlar.master.state.object.VersionChain.Entry;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.BucketSettings.Versioning;
import dev.ashlar.protocol.message.CommitFiles.Condition;
import dev.ashlar.protocol.message.CommitFiles.Name;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectVersion;

/**
 * The leader's checks below {@link FeatureLevel#UNIQUE_VERSION_IDS}. There, the state machine lets
 * the current file answer to the id of an old version, while queries show it under another. So the
 * leader rewrites or refuses a request that would delete the wrong file, before it logs it.
 */
public record AmbiguousVersions(Tables t) {
  /** Returns a deletion that removes the version that queries show under the requested id. */
  public ObjectCommand.Delete resolve(ObjectCommand.Delete m) {
    if (m.version().isEmpty()) {
      checkSuperseding(m.bucket(), m.key());
      return m;
    }
    if (!applies() || m.key().endsWith("/") || !BucketTable.of(t, m.bucket()).isVersioned()) {
      return m;
    }
    KeyPath path = KeyPath.of(t, m.bucket(), m.key());
    VersionChain applied = VersionChain.forCommand(t, path);
    Entry meant = VersionChain.of(t, path).find(m.version());
    if (meant == null) {
      return m;
    }
    Entry current = applied.current();
    if (current != null && meant.isSameFile(current)) {
      if (meant.isSameFile(applied.find(m.version()))) {
        return m;
      }
      // Without a condition, a locked old version would win that name.
      var onlyThisFile = new Condition(meant.attr().inode(), meant.attr().version());
      return rewritten(
          m,
          current.version().name(),
          m.condition().equals(Condition.ANY) ? onlyThisFile : m.condition());
    }
    if (current != null && !m.onlyOld() && inherits(current, meant, m.version())) {
      throw needsUpgrade(current, "Deleting its old version " + m.version());
    }
    // A replacement that is ahead in the log would be called null too.
    return rewritten(m, ObjectVersion.format(meant.version().id()), m.condition());
  }

  /** Whether the current file may get the id of a deleted version, so that a retry would hit it. */
  private boolean inherits(Entry current, Entry old, String id) {
    return (id.equals(ObjectVersion.NULL) && current.version().isNull())
        || VersionChain.stored(t, current.attr().inode()).id() == old.version().id();
  }

  private static ObjectCommand.Delete rewritten(
      ObjectCommand.Delete m, String version, Condition condition) {
    return new ObjectCommand.Delete(
        m.bucket(), m.key(), version, condition, m.onlyOld(), m.bypassGovernance(), m.now());
  }

  /** Refuses a delete marker that would destroy a file which is not listed as the null version. */
  public void checkSuperseding(long bucket, String key) {
    if (replacesNull(bucket) && !key.endsWith("/")) {
      checkSuperseding(KeyPath.of(t, bucket, key));
    }
  }

  /** Refuses a commit that would destroy a file which is not listed as the null version. */
  public void checkSuperseding(Name name) {
    if (ObjectWrite.isMarked(t, name) && replacesNull(name.parent())) {
      checkSuperseding(ObjectWrite.chain(t, name).path());
    }
  }

  private void checkSuperseding(KeyPath path) {
    Entry applied = VersionChain.forCommand(t, path).current();
    if (applied != null
        && applied.version().isNull()
        && !applied.isSameFile(VersionChain.of(t, path).find(ObjectVersion.NULL))) {
      throw needsUpgrade(applied, "Keeping it while versioning is suspended");
    }
  }

  private boolean applies() {
    return t.level() < FeatureLevel.UNIQUE_VERSION_IDS;
  }

  private boolean replacesNull(long bucket) {
    return applies() && BucketTable.of(t, bucket).versioning() == Versioning.SUSPENDED;
  }

  private Refusal needsUpgrade(Entry current, String action) {
    return new Refusal(
        ErrorCode.UNSUPPORTED_VERSION,
        Inodes.path(t, current.attr().inode())
            + " was not stored through S3. "
            + FeatureLevel.tooLow(t.level(), FeatureLevel.UNIQUE_VERSION_IDS, action));
  }
}
