package dev.ashlar.cli.sync;

import dev.ashlar.cli.remote.FileAttributes;
import dev.ashlar.cli.walk.TreeWalk.Node;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.access.Modes;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.IntPredicate;
import java.util.function.Predicate;

/**
 * The options of one pass of a {@link Sync}.
 *
 * @param copies false for a pass that only deletes
 * @param owners whether the copies get the owners of their sources
 * @param groups the groups that they may get
 * @param modeMask the bits of the mode that they get
 * @param isLoop recognizes a source directory that is the destination
 * @param isSpared recognizes a directory of the destination that must not be deleted
 * @param log receives a line for each change, on any thread
 */
public record SyncSettings(
    boolean copies,
    boolean deletes,
    int maxDeletions,
    boolean checksum,
    boolean dryRun,
    boolean oneFileSystem,
    boolean owners,
    IntPredicate groups,
    int modeMask,
    Filter filter,
    FileList files,
    Predicate<Node> isLoop,
    Predicate<Node> isSpared,
    Consumer<String> log) {

  /** What the copy of a source gets. */
  FileAttributes attributes(Attr source, Map<String, byte[]> xattrs) {
    boolean keepsGroup = groups.test(source.gid());
    int mode = source.mode() & (source.isDirectory() ? modeMask | Attrs.SET_GID : modeMask);
    Map<String, byte[]> given = new TreeMap<>(xattrs);
    if (!keepsGroup) { // the group of the copy must not inherit the rights of another
      Acl acl = Acl.parse(xattrs.get(Acl.ACCESS));
      if (acl != null) {
        given.put(Acl.ACCESS, acl.forOtherGroup().toBytes());
      } else {
        mode = Modes.withoutGroup(mode);
      }
    }
    return new FileAttributes(
        mode,
        owners ? source.uid() : FileAttributes.ANY,
        keepsGroup ? source.gid() : FileAttributes.ANY,
        given);
  }

  /** Listings have no extended attributes, but a change of those sets the change time. */
  boolean mayDiffer(Node source, Node old) {
    return checksum
        || source.attr().changedNs() > old.attr().changedNs()
        || !attributes(source.attr(), Map.of()).matches(old.attr());
  }
}
