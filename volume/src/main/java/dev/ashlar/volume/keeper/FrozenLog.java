package dev.ashlar.volume.keeper;

import dev.ashlar.volume.files.Inode;

/**
 * A copy of a volume's log at one moment, which nobody can change. The job <i>absorbs</i> this
 * copy, which adds its content to the store of the volume and its snapshots, while the volume's
 * writer goes on.
 */
record FrozenLog(long token, Inode inode, long bytes) {}
