package dev.ashlar.master.state.migration;

import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.protocol.FeatureLevel;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.stream.Stream;

/**
 * The table of migrations, in the order in which they run. The rows themselves tell what is left of
 * each, and each step is one Raft entry. So any leader can continue after a crash.
 */
public enum Migration {
  /** Releases before 0.7.0. Each earlier entry of the log keeps the rules of its own level. */
  LEVEL("raising the feature level to " + FeatureLevel.LATEST),

  /** Release 0.1.0 stored a file as chunks of a fixed size. */
  EXTENTS("converting the files of release 0.1.0 to extents"),

  /** Release 0.1.0 deleted a large file in steps. */
  ORPHANS("finishing the deletions of release 0.1.0"),

  /** Releases before 0.4.0 kept no totals of directories. */
  USAGE("counting the usage of directories");

  private static final int ROWS_PER_STEP = 500;

  private final String activity;

  Migration(String activity) {
    this.activity = activity;
  }

  /** The first one that is not complete. A cluster that has no metadata yet needs none. */
  public static Optional<Migration> next(Tables t) {
    return t.cluster().cluster() == 0
        ? Optional.empty()
        : Stream.of(values()).filter(migration -> migration.isPending(t)).findFirst();
  }

  private boolean isPending(Tables t) {
    return switch (this) {
      case LEVEL -> t.level() < FeatureLevel.PREVIOUS;
      case EXTENTS -> t.unmigratedChunks(1) > 0;
      case ORPHANS -> orphan(t).isPresent();
      case USAGE -> UsageLedger.cursor(t) != UsageLedger.COUNTED;
    };
  }

  /** The command that does a bounded part of it. */
  public LogCommand step(Tables t) {
    return switch (this) {
      case LEVEL -> new ContentLogCommand.RaiseLevel(FeatureLevel.LATEST);
      case EXTENTS -> new ContentLogCommand.Migrate(ROWS_PER_STEP);
      case ORPHANS -> new LogCommand.DropOrphan(orphan(t).orElse(0));
      case USAGE -> new ContentLogCommand.CountUsage();
    };
  }

  /** A deleted file whose chunks may not all have been dropped. */
  private static OptionalLong orphan(Tables t) {
    return t.keys(Table.ORPHANS.key(), 1).stream().mapToLong(k -> Keys.number(k, 0)).findFirst();
  }

  /** What it does, for the log and for the clients that wait. */
  public String activity() {
    return activity;
  }
}
