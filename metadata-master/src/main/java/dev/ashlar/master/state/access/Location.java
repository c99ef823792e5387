package dev.ashlar.master.state.access;

import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.names.ClusterDirectories;
import dev.ashlar.protocol.message.Attr;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * A file's path and the permissions of its ancestors, which decide who can reach it.
 *
 * @param path truncated once it is longer than any credential's path, except for the name of the S3
 *     uploads directory
 * @param gates the distinct modes of the ancestors that not every user may search
 */
record Location(String path, List<Mode> gates) {

  private static final int SIGNIFICANT_LENGTH = 2_048;

  /** The location of the first name of an inode that has one. */
  static Location of(Tables t, InodeRow inode) {
    List<InodeRow> upwards = new ArrayList<>(List.of(inode));
    while (upwards.getLast().parent() != 0) {
      Inodes.requireDepth(t, upwards.size() - 1);
      upwards.add(Inodes.existing(t, upwards.getLast().parent()));
    }
    String path = "/";
    Set<Mode> gates = new LinkedHashSet<>();
    for (int i = upwards.size() - 1; i > 0; i--) {
      Location step =
          new Location(path, List.of()).child(t, upwards.get(i).attr(), upwards.get(i - 1).name());
      path = step.path;
      gates.addAll(step.gates);
    }
    return new Location(path, List.copyOf(gates));
  }

  /** An entry of the directory that is at this location. */
  Location child(Tables t, Attr directory, String name) {
    t.reads().count(1);
    Mode mode = Mode.of(t, directory);
    boolean closes =
        name.equals(ClusterDirectories.UPLOADS)
            && t.level() >= OldLevel.GUARDS
            && !path.endsWith("/" + name);
    return new Location(
        path.length() > SIGNIFICANT_LENGTH && !closes
            ? path
            : (path.equals("/") ? path : path + "/") + name,
        mode.isSearchableByAll() || gates.contains(mode)
            ? gates
            : Stream.concat(gates.stream(), Stream.of(mode)).toList());
  }

  boolean isReachableBy(Caller caller) {
    return gates.stream().allMatch(gate -> gate.allows(caller, Mode.SEARCH));
  }
}
