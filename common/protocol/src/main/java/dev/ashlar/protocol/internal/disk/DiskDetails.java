package dev.ashlar.protocol.internal.disk;

import java.util.List;

/**
 * The condition, history and drives of a disk, for operators. The components are JSON fields.
 *
 * @param id hexadecimal
 * @param condition ok, slow, errors, read-only, hung, away or failed
 * @param readMicros see {@link DiskCondition}; 0 if unknown
 * @param errors all its I/O errors
 * @param repairs all blocks that were found damaged or missing on it, and had to be rebuilt
 * @param medium hdd, fast or unknown: what its server has taken it for
 * @param drives as they were last seen; empty if unknown
 * @param readErrors like the other counts, since it was added or cleared
 * @param lastReadErrorMs like the other times, 0 if there was none
 */
public record DiskDetails(
    String id,
    String condition,
    long readMicros,
    long writeMicros,
    long errors,
    long repairs,
    String medium,
    List<Drive> drives,
    long readErrors,
    long lastReadErrorMs,
    long writeErrors,
    long lastWriteErrorMs,
    long checksumErrors,
    long lastChecksumErrorMs,
    long lastRepairMs,
    long clearedMs) {}
