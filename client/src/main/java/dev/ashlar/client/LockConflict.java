package dev.ashlar.client;

/**
 * A lock of another owner on the bytes from {@code start} up to {@code end}. It is {@code local} if
 * it was taken through the same {@link PosixFileSystem}.
 */
public record LockConflict(
    long start, long end, boolean exclusive, int pid, String host, boolean local) {}
