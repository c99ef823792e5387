package dev.ashlar.protocol.message;

import org.jspecify.annotations.Nullable;

/**
 * A configured disk path that is missing or empty. It is not formatted until the leader agrees.
 *
 * @param mountPoint of the file system that the path is on now, as in {@link FileSystemReport}
 * @param hold the leader's last decision, repeated so that it outlives a change of leader
 */
public record BlankDisk(String path, String mountPoint, @Nullable DiskHold hold) {}
