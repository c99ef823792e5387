/**
 * The entry points by inode for streams, copies, restores and differences of snapshots, and for
 * whole trees.
 */
@NullMarked
package dev.ashlar.replication;

import org.jspecify.annotations.NullMarked;
