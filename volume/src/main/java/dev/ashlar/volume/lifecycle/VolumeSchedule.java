package dev.ashlar.volume.lifecycle;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeCommand.ConfigureSchedule;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import java.util.Optional;

/** Lets the snapshot schedule of a volume follow it to another name, or end with it. */
record VolumeSchedule(Catalog catalog) {
  /** On a removed volume that is kept: the interval, count, lock and retention of its schedule. */
  private static final String SUSPENDED = "system.volume.schedule";

  /** Ends the schedule that is set under a name, if there is one. */
  void end(VolumeRef volume) throws AshlarException {
    Optional<ConfigureSchedule> schedule = find(volume);
    if (schedule.isPresent()) {
      end(schedule.get());
    }
  }

  /** Gives the schedule of a former name to a log's present one. That of a kept volume rests. */
  void move(long inode, VolumeRef from, VolumeRef to) throws AshlarException {
    ConfigureSchedule s = (from.isKept() ? suspended(inode) : find(from)).orElse(null);
    if (s == null) {
      return;
    }
    if (to.isKept()) {
      catalog.setAttribute(
          inode, SUSPENDED, s.everyMs() + " " + s.keep() + " " + s.lockMs() + " " + s.retain());
    } else {
      catalog
          .fs
          .snapshots()
          .configure(
              new ConfigureSchedule(
                  s.directory(), to.volume(), s.everyMs(), s.keep(), s.retain(), s.lockMs()));
    }
    if (from.isKept()) {
      catalog.removeAttribute(inode, SUSPENDED);
    } else {
      end(s);
    }
  }

  private void end(ConfigureSchedule s) throws AshlarException {
    catalog
        .fs
        .snapshots()
        .schedule(new TreeCommand.SetSchedule(s.directory(), s.volume(), 0, s.keep()));
  }

  private Optional<ConfigureSchedule> find(VolumeRef volume) throws AshlarException {
    return catalog.fs.snapshots().scheduleDetails().stream()
        .map(TreeReply.ScheduleDetails::settings)
        .filter(schedule -> schedule.volume().equals(volume.volume()))
        .findFirst();
  }

  private Optional<ConfigureSchedule> suspended(long inode) throws AshlarException {
    long directory = catalog.directory();
    return catalog
        .attribute(inode, SUSPENDED)
        .filter(text -> text.matches("\\d{1,18} \\d{1,9} \\d{1,18} .*"))
        .map(text -> text.split(" ", 4))
        .map(fields ->
            new ConfigureSchedule(
                directory,
                "",
                Long.parseLong(fields[0]),
                Integer.parseInt(fields[1]),
                fields[3],
                Long.parseLong(fields[2])));
  }
}
