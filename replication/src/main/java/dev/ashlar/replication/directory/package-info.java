/**
 * Receives snapshots into the copy of a directory, and gives it the settings and object locks of
 * its source.
 */
@NullMarked
package dev.ashlar.replication.directory;

import org.jspecify.annotations.NullMarked;
