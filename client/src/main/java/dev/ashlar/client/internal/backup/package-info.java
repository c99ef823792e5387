/** Stores metadata backups on the disks of a cluster, and reads them without masters. */
@NullMarked
package dev.ashlar.client.internal.backup;

import org.jspecify.annotations.NullMarked;
