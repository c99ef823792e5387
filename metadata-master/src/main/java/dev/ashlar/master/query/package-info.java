/**
 * The queries of the replicated state, their permissions, and the locations of chunks on the disks.
 */
@NullMarked
package dev.ashlar.master.query;

import org.jspecify.annotations.NullMarked;
