/**
 * What only the rolling upgrade from 0.7.0 needs outside the state machine. The next release
 * empties it.
 */
@NullMarked
package dev.ashlar.master.previous;

import org.jspecify.annotations.NullMarked;
