package dev.ashlar.volume.log;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** Payload blocks and their footer, in memory until they are durable. Immutable once sealed. */
final class Batch {
  final long start;
  final ByteBuffer bytes;
  final List<LogEntry> entries = new ArrayList<>();

  /** Segments to punch out in the commit that contains this batch. */
  List<Long> punches = List.of();

  Batch(long start, ByteBuffer bytes) {
    this.start = start;
    this.bytes = bytes;
  }

  int blocks() {
    return bytes.position() / BLOCK_BYTES;
  }

  long end() {
    return start + blocks();
  }
}
