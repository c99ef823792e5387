/** Reads the metadata's archive and backups from the disks of a cluster, without masters. */
@NullMarked
package dev.ashlar.client.internal.backup;

import org.jspecify.annotations.NullMarked;
