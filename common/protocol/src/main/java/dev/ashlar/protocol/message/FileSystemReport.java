package dev.ashlar.protocol.message;

/**
 * The file system under a disk.
 *
 * @param id equal for disks that share free space, also across servers; changes with a reboot
 * @param mountPoint where the file system is mounted, empty if unknown. A bind mount of one of its
 *     directories adds that in brackets
 * @param freeBytes available for blocks, after one disk's reserve and regardless of capacity limits
 */
public record FileSystemReport(long id, String mountPoint, long totalBytes, long freeBytes) {}
