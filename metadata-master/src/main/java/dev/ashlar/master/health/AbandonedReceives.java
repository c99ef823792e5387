package dev.ashlar.master.health;

import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import java.util.ArrayList;
import java.util.List;

/** Warns of directories and volumes whose incoming snapshot transfer was abandoned halfway. */
public final class AbandonedReceives {
  private static final HealthCode CODE = HealthCode.RECEIVE_ABANDONED;
  private static final int MAX_SCANNED = 100_000;
  private static final int MAX_REPORTED = 100;

  private AbandonedReceives() {}

  public static List<Problem> reasons(Tables t) {
    List<Problem> reasons = new ArrayList<>();
    for (byte[] key : t.keys(Table.SNAPSHOT_NAMES.key(), MAX_SCANNED)) {
      long directory = Keys.number(key, 0);
      // A running transfer holds a range lock on its directory.
      if (reasons.size() < MAX_REPORTED
          && Keys.name(key, 1).equals(ReceiveMarker.NAME)
          && t.keys(Table.LOCKS.key(directory, 0), 1).isEmpty()) {
        String path = Inodes.path(t, directory);
        reasons.add(
            Problem.of(
                    CODE,
                    "A transfer into "
                        + SafeText.of(path)
                        + " was abandoned, so the directory has a part of it and gets no snapshots",
                    "Run the receive or replicate again, or restore the newest complete snapshot; see 'ashlar snapshot list'")
                .about(path));
      }
    }
    EntryRow volumes = t.entry(Attr.ROOT, VolumeFiles.DIRECTORY.substring(1));
    for (byte[] key :
        volumes == null
            ? List.<byte[]>of()
            : t.keys(Table.ENTRIES.key(volumes.inode()), MAX_SCANNED)) {
      String name = Keys.name(key, 1);
      EntryRow marker =
          name.endsWith("@" + ReceiveMarker.NAME) && !VolumeFiles.isReserved(name)
              ? t.get(EntryRow.class, key)
              : null;
      if (reasons.size() < MAX_REPORTED && marker != null && t.lease(marker.inode()) == null) {
        reasons.add(
            Problem.of(
                    CODE,
                    "A transfer into a volume was abandoned, and "
                        + SafeText.of(name)
                        + " holds its data",
                    "Run the receive or replicate again, or remove that snapshot with 'ashlar volume rm'")
                .about(name));
      }
    }
    return reasons;
  }
}
