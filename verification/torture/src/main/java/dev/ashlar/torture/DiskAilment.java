package dev.ashlar.torture;

import dev.ashlar.torture.faultfs.Fault;
import dev.ashlar.torture.faultfs.Fault.Action;
import dev.ashlar.torture.faultfs.Fault.Effect;
import java.util.Locale;
import java.util.Set;

/** The ways in which a disk dies slowly. */
enum DiskAilment {
  HANG(always(Effect.HANG, Action.values()), "(DISK|SSD)_UNRESPONSIVE"),
  /** Its queue can grow so long that it counts as hung. */
  SLOW(always(Effect.VERY_SLOW, Action.values()), "DISK_SLOW|(DISK|SSD)_UNRESPONSIVE"),
  ERRORS(Fault.errors(Action.READ).at(path -> path.endsWith(".seg")), "DISK_(ERRORS|FAILED)"),
  READ_ONLY(
      always(Effect.READ_ONLY, Action.WRITE, Action.ALLOCATE, Action.NAME, Action.OPEN_TO_WRITE),
      "DISK_READ_ONLY"),
  /** The disk can be back before the leader has heard of it. */
  FAILS_ONCE(Fault.errors(Action.SYNC).at(path -> path.endsWith(".seg")).times(1), ""),
  UNREADABLE_INDEX(
      Fault.errors(Action.READ).at(path -> path.endsWith("data.mdb")),
      "DISK_(FAILED|UNAVAILABLE|ERRORS)"),
  SLOW_LEADER(always(Effect.VERY_SLOW, Action.SYNC), "MASTER_DISK_SLOW");

  @SuppressWarnings("ImmutableEnumChecker") // its set is a copy, and its predicate has no state
  final Fault fault;

  /** A regular expression for the health codes that may name the disk; empty if none has to. */
  final String codes;

  DiskAilment(Fault fault, String codes) {
    this.fault = fault;
    this.codes = codes;
  }

  private static Fault always(Effect effect, Action... on) {
    return new Fault(Set.of(on), _ -> true, effect, Fault.UNLIMITED);
  }

  /** Its name on the command line. */
  String label() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /** Whether the server may need a restart to use the disk again after the fault. */
  boolean needsRestart() {
    return this == ERRORS || this == READ_ONLY || this == UNREADABLE_INDEX;
  }
}
