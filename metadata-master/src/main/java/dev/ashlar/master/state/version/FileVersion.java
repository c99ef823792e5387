package dev.ashlar.master.state.version;

import dev.ashlar.master.state.bucket.Drafts;
import dev.ashlar.master.state.bucket.VersionedKey;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.protocol.message.BucketSettings;

/** The next version that a file command gives a key. The current one, if there is one, is kept. */
public final class FileVersion implements VersionWrite {
  private final VersionedKey key;
  private final Supersession supersession;

  private FileVersion(VersionedKey key) {
    this.key = key;
    supersession = new Supersession(key.c(), key.settings(), key.chain());
  }

  /** Checks that a new file can take a key. */
  public static FileVersion of(VersionedKey key) {
    key.requireValid();
    return new FileVersion(key);
  }

  /**
   * Turns the object into an old version behind a delete marker. Returns false if there is none.
   */
  public static boolean hide(VersionedKey key, DirectoryEntries entries) {
    if (key.current() == null) {
      return false;
    }
    Supersession supersession = new Supersession(key.c(), key.settings(), key.chain());
    supersession.run(entries);
    var _ = supersession.addDeleteMarker(entries);
    return true;
  }

  /**
   * Adds a delete marker if the key has only old versions. It has an id even while versioning is
   * suspended, because the marker "null" would replace a version.
   */
  public static void markIfVacant(VersionedKey key, DirectoryEntries entries) {
    if (key.isValid() && key.chain().find("") == null && key.chain().newestOld() != null) {
      var enabled = new BucketSettings(BucketSettings.Versioning.ENABLED, key.settings().lock());
      var _ = new Supersession(key.c(), enabled, key.chain()).addDeleteMarker(entries);
    }
  }

  @Override
  public long bucket() {
    return key.bucket();
  }

  @Override
  public boolean keepsReplaced() {
    return supersession.keepsCurrent();
  }

  @Override
  public int addedDirectories() {
    return supersession.addedDirectories();
  }

  @Override
  public void link(DirectoryEntries entries, long inode, Runnable plainLink) {
    supersession.run(entries);
    plainLink.run();
    new Drafts(key.c()).begin(inode);
  }
}
