package dev.ashlar.bench;

import java.util.Locale;
import org.jspecify.annotations.NullMarked;

/** The kinds of long-running processes, with the memory that docs/start/HARDWARE.md gives each. */
@NullMarked
enum ProcessKind {
  MASTER("Master", 512),
  MAINTENANCE("The master's maintenance process", 512),
  CHUNK_SERVER("Chunk server", 1536),
  NBD_GATEWAY("NBD gateway", 1024),
  S3_GATEWAY("S3 gateway", 512),
  MOUNT("Mount", 512);

  private final String guideRow;
  private final int limitMib;

  ProcessKind(String guideRow, int limitMib) {
    this.guideRow = guideRow;
    this.limitMib = limitMib;
  }

  /** The first cell of its row in the guide's table. */
  String guideRow() {
    return guideRow;
  }

  int limitMib() {
    return limitMib;
  }

  /** The name of its result. */
  String step() {
    return "memory " + name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
