/**
 * The names of volumes and snapshots, the attributes of their logs, and the state of the cluster.
 */
@NullMarked
package dev.ashlar.volume.catalog;

import org.jspecify.annotations.NullMarked;
