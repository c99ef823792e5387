/**
 * Moves live data into new chunks to reclaim space, merge extents or change the policy. Not public
 * API.
 */
@NullMarked
package dev.ashlar.client.internal.compact;

import org.jspecify.annotations.NullMarked;
