package dev.ashlar.master.healing;

import dev.ashlar.protocol.Plural;

/**
 * Blocks that need a rebuild and cannot get one now.
 *
 * @param detail an example: a disk or an error message
 */
public record Stall(Reason reason, long blocks, String detail) {
  /** The obstacle, and how to remove it. */
  public enum Reason {
    NO_REPLACEMENT_DISK(
        "every disk in service already holds a block of the same chunks",
        "Bring the missing servers back, replace the failed disks, or add disks"),
    NO_SPACE("no suitable disk has enough free space", "Add disks or delete files"),
    TARGET_UNAVAILABLE(
        "the disk that should receive them is unavailable",
        "Bring the disk or its server back. If it is gone for good, run 'ashlar disk fail'"),
    TOO_FEW_SOURCES(
        "too few blocks of their chunks are readable",
        "Bring the missing servers or disks back; 'ashlar fsck' lists the affected files"),
    TASKS_FAILING(
        "the attempts keep failing",
        "Check the chunk server's log and the network between the chunk servers");

    private final String description;
    private final String remedy;

    Reason(String description, String remedy) {
      this.description = description;
      this.remedy = remedy;
    }

    public String remedy() {
      return remedy;
    }
  }

  public String message() {
    return "The rebuild of "
        + Plural.of(blocks, "block")
        + " is stalled: "
        + reason.description
        + "; "
        + detail;
  }

  Stall plus(Stall other) {
    return new Stall(reason, blocks + other.blocks, detail);
  }
}
