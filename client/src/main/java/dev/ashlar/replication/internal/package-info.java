/** What directories, volumes and commands share about replication. Not an API. */
@NullMarked
package dev.ashlar.replication.internal;

import org.jspecify.annotations.NullMarked;
