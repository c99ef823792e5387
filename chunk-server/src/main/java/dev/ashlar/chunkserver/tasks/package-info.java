/** Runs the leader's tasks: rebuilds, deletions, verifications and block reports. */
@NullMarked
package dev.ashlar.chunkserver.tasks;

import org.jspecify.annotations.NullMarked;
