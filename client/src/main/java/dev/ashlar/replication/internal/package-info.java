/** Replication code that directories, volumes and commands share. Not public API. */
@NullMarked
package dev.ashlar.replication.internal;

import org.jspecify.annotations.NullMarked;
