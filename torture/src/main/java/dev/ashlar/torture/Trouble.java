package dev.ashlar.torture;

/** What goes wrong. */
enum Trouble {
  // Harm nothing that was acknowledged: any number of them, to anybody.
  KILL("killed", false),
  STOP("restarted cleanly", false),
  PAUSE("paused", false),
  POWER_CUT("power cut", false),
  ALL_KILLED("all servers killed", false),
  ALL_WITHOUT_POWER("power cut on all servers", false),
  ISOLATE("isolated", false),
  DEAF("outgoing traffic dropped", false),
  SPLIT("network split in two", false),
  PARTED("one link cut", false),
  SLOW("slow disk", false),
  HANG("disk hangs", false),
  TRANSFER("leadership transfer", false),
  SNAPSHOT("a master writes a snapshot", false),

  // May cost blocks, or the use of a disk: only to as many as the policy tolerates.
  SYNC_ERROR("sync errors", true),
  WRITE_ERROR("write errors", true),
  READ_ERROR("read errors", true),
  READ_FLIPS("flipped bits on reads", true),
  MEDIA_FLIPS("flipped bits on media", true),
  FULL("full disk", true),
  DESTROYED("disk destroyed", true);

  final String text;
  final boolean hurts;

  Trouble(String text, boolean hurts) {
    this.text = text;
    this.hurts = hurts;
  }

  /** Whether it needs the fault layer. */
  boolean ofDisk() {
    return switch (this) {
      case SLOW, HANG, SYNC_ERROR, WRITE_ERROR, READ_ERROR, READ_FLIPS, MEDIA_FLIPS, FULL -> true;
      default -> false;
    };
  }

  /** Whether it needs a network that can be cut. */
  boolean ofNetwork() {
    return this == ISOLATE || this == DEAF || this == SPLIT || this == PARTED;
  }

  /** Whether a master can have it and come back by itself, or be replaced. */
  boolean forMasters() {
    return this != MEDIA_FLIPS && this != READ_FLIPS && this != HANG;
  }

  /** Whether a chunk server can have it. */
  boolean forServers() {
    return this != TRANSFER;
  }

  /** Whether it is about nobody alone. */
  boolean ofAll() {
    return this == ALL_KILLED || this == ALL_WITHOUT_POWER || this == SPLIT || this == SNAPSHOT;
  }
}
