package dev.ashlar.master.state;

import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.object.ObjectCommands;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.LockClock;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.TreeCommand;

/**
 * After the metadata was restored from an older backup, repeats the later commands that set or
 * extended locks on snapshots and S3 objects, so that a restore cannot lift a lock.
 */
public final class LockReplay {
  private LockReplay() {}

  /** The inode of the object, bucket or snapshot directory; 0 if the command is not repeated. */
  public static long subject(Command command) {
    return switch (command) {
      case ObjectCommand.SetVersioning m -> m.bucket(); // object lock needs it
      case ObjectCommand.SetBucketLock m -> m.bucket();
      case ObjectCommand.SetLimitedBucketLock m -> m.lock().bucket();
      case ObjectCommand.SetRetention m -> m.inode();
      case ObjectCommand.SetLegalHold m -> m.inode();
      case TreeCommand.LockSnapshot m -> m.directory();
      default -> 0;
    };
  }

  static void apply(Changes c, Command command, ClockReading now) {
    var _ = LockClock.advance(c, now);
    ObjectCommands objects = new ObjectCommands(c, new DirectoryEntries(c));
    try {
      var _ =
          switch (command) {
            case TreeCommand.LockSnapshot m -> {
              long leftMs = Math.max(1, m.now().latestMs() + m.termMs() - now.latestMs());
              yield new TreeCommands(c)
                  .apply(new TreeCommand.LockSnapshot(m.directory(), m.name(), leftMs, now));
            }
            case ObjectCommand.SetRetention m ->
                objects.apply(
                    new ObjectCommand.SetRetention(
                        m.inode(), m.mode(), m.untilMs(), m.bypassGovernance(), now));
            case ObjectCommand m when subject(m) != 0 -> objects.apply(m);
            default -> null;
          };
    } catch (Refusal _) {
      // The backup lacks the subject, or has a later lock. These commands refuse before they write.
    }
  }
}
