/** What only a rolling upgrade from the previous release needs. Each release empties it. */
@NullMarked
package dev.ashlar.replication.previous;

import org.jspecify.annotations.NullMarked;
