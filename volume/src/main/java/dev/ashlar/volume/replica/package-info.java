/** A volume as the source or the target of replication. */
@NullMarked
package dev.ashlar.volume.replica;

import org.jspecify.annotations.NullMarked;
