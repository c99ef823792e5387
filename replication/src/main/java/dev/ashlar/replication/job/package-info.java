/**
 * Replicates one member of a job, a directory or a volume: its rounds, its history and its role.
 */
@NullMarked
package dev.ashlar.replication.job;

import org.jspecify.annotations.NullMarked;
