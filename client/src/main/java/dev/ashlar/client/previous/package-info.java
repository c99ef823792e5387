/** What only a rolling upgrade from the previous release needs. Each release empties it. */
@NullMarked
package dev.ashlar.client.previous;

import org.jspecify.annotations.NullMarked;
