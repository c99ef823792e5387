package dev.ashlar.protocol.internal.disk;

/**
 * A master's report that the disk of its log is slow or hangs.
 *
 * @param directory the master's directory
 * @param syncMs about how long a sync takes
 */
public record SlowDisk(String directory, long syncMs) {}
