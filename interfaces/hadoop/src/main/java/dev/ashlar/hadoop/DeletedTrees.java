package dev.ashlar.hadoop;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.tree.TreeDeleter;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Deletes a tree in one step by giving it a hidden name, and then empties it. */
record DeletedTrees(AshlarFileSystem fs, TreeDeleter trees) {
  private static final Logger LOG = LoggerFactory.getLogger(DeletedTrees.class);
  private static final String PREFIX = ".ashlar-deleted-";
  private static final Pattern NAME =
      Pattern.compile(
          Pattern.quote(PREFIX) + "(\\d+-|)\\p{XDigit}{8}(-\\p{XDigit}{4}){3}-\\p{XDigit}{12}");

  /**
   * The age from which this user purges its own hidden trees. It can be short: if the delete is
   * still running, both remove the same entries, and the next listing removes any that remain.
   */
  private static final Duration PURGED_AFTER = Duration.ofMinutes(1);

  private static final int PAGE = 100;

  /** If permissions keep the tree from being emptied, the rest of it gets its name back. */
  void delete(MasterReply.Resolved top) throws IOException {
    trees.requireNoSnapshots(top.attr().inode());
    String hidden = PREFIX + uidPrefix() + UUID.randomUUID();
    try {
      fs.guard()
          .named(top.parent(), top.name(), top.attr().inode())
          .run(() -> fs.rename(top.parent(), top.name(), top.parent(), hidden, true, false));
    } catch (AshlarException e) {
      if (e.reason() != ErrorReason.NEEDS_COPY) {
        throw e;
      }
      // Its objects become old versions under their keys.
      trees.delete(top.parent(), top.name(), top.attr());
      return;
    }
    try {
      trees.delete(top.parent(), hidden);
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.PERMISSION) {
        restoreName(top, hidden, e);
        throw e;
      }
      purge(top.parent(), hidden); // another change of the tree may have been under way
    }
  }

  private void restoreName(MasterReply.Resolved top, String hidden, AshlarException failure) {
    try {
      fs.rename(top.parent(), hidden, top.parent(), top.name(), true, false);
    } catch (AshlarException e) {
      failure.addSuppressed(e);
    }
  }

  static boolean isHidden(MasterReply.Entry entry) {
    return entry.attr().isDirectory() && NAME.matcher(entry.name()).matches();
  }

  /** The uid in a hidden name, with its dash. Empty for credentials without a uid. */
  private String uidPrefix() {
    Credentials credentials = fs.credentials();
    Integer uid = credentials == null ? null : credentials.identity().uid();
    return uid == null ? "" : Integer.toUnsignedString(uid) + "-";
  }

  /**
   * Whether the tree was deleted with this client's permissions. Another user's delete may yet be
   * denied, however long it has paused, and must then find the remaining files.
   */
  private boolean isOwn(MasterReply.Entry hidden) {
    Matcher name = NAME.matcher(hidden.name());
    return name.matches() && uidPrefix().equals(name.group(1));
  }

  void purgeIfOwnAndOld(long parent, MasterReply.Entry hidden) {
    Instant renamed = Instant.EPOCH.plusNanos(hidden.attr().changedNs());
    if (isOwn(hidden) && renamed.plus(PURGED_AFTER).isBefore(Instant.now())) {
      purge(parent, hidden.name());
    }
  }

  /** Each call removes up to a page of this user's hidden trees. */
  void purgeOwn(long parent) {
    try {
      fs.readdir(parent, PREFIX, PAGE).entries().stream()
          .filter(entry -> isHidden(entry) && isOwn(entry))
          .forEach(entry -> purge(parent, entry.name()));
    } catch (AshlarException e) {
      LOG.debug("Cannot look for the remains of interrupted deletes: {}", e.getMessage());
    }
  }

  private void purge(long parent, String name) {
    try {
      trees.delete(parent, name);
    } catch (IOException e) {
      LOG.warn("Cannot remove {}, which an interrupted delete has left: {}", name, e.getMessage());
    }
  }
}
