package dev.ashlar.client.transfer;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.tree.QuotaLimits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.ScheduledNames;
import dev.ashlar.protocol.message.TreeReply;
import java.util.function.Consumer;

/**
 * Gives a restored directory the quota and the schedule that it had in the snapshot. It replaces
 * neither, because an administrator has chosen the present one.
 *
 * @param notices receives a message for each setting that is restored or cannot be
 */
record SettingsRestorer(
    AshlarFileSystem fs, TreeReply.Snapshot snapshot, Consumer<String> notices) {

  void restore(long directory, String path, TreeReply.FrozenSettings old) throws AshlarException {
    if (old.maxBytes() != 0 || old.maxFiles() != 0) {
      restoreQuota(directory, path, old);
    }
    if (old.scheduled()
        && fs.snapshots().schedules().stream().noneMatch(now -> now.directory() == directory)) {
      restoreSchedule(directory, path, old);
    }
  }

  private void restoreQuota(long directory, String path, TreeReply.FrozenSettings old)
      throws AshlarException {
    String limits = "--bytes " + limit(old.maxBytes()) + " --files " + limit(old.maxFiles());
    TreeReply.Quota now = QuotaLimits.own(fs, directory).orElse(null);
    if (now != null) {
      if (now.maxBytes() != old.maxBytes() || now.maxFiles() != old.maxFiles()) {
        notices.accept(path + " keeps its present quota. In the snapshot it had " + limits);
      }
    } else if (Calls.attempt(
        () -> fs.quotas().set(directory, old.maxBytes(), old.maxFiles()), ErrorCode.PERMISSION)) {
      notices.accept(path + " has its quota again");
    } else {
      notices.accept(
          "The quota of "
              + path
              + " was not restored: an admin can do that with 'ashlar quota set' and "
              + limits);
    }
  }

  private static String limit(long value) {
    return value == 0 ? "none" : Long.toString(value);
  }

  private void restoreSchedule(long directory, String path, TreeReply.FrozenSettings old)
      throws AshlarException {
    String refused = "The snapshot schedule of " + path + " was not restored: ";
    if (fs.snapshots().list(directory).stream()
        .anyMatch(later -> later.id() > snapshot.id() && ScheduledNames.matches(later.name()))) {
      notices.accept(
          refused
              + "it might remove snapshots that a later schedule has kept. See 'ashlar snapshot schedule'");
      return;
    }
    try {
      fs.snapshots().restoreSchedule(directory, old.directory());
      notices.accept(path + " has its snapshot schedule again");
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.PERMISSION
          && e.code() != ErrorCode.TOO_LARGE
          && e.code() != ErrorCode.EXISTS) {
        throw e;
      }
      notices.accept(refused + e.getMessage());
    }
  }
}
