/**
 * Copies the difference between two snapshots: into a stream, out of one, or back into the live
 * tree.
 */
@NullMarked
package dev.ashlar.replication;

import org.jspecify.annotations.NullMarked;
