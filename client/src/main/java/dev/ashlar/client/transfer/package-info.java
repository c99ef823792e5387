/**
 * Turns the difference between two snapshots into records, and applies such records to a live tree.
 * Restores, clones and replication are built on it.
 */
@NullMarked
package dev.ashlar.client.transfer;

import org.jspecify.annotations.NullMarked;
