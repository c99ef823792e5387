/**
 * The cluster's background job for volumes: it cleans detached ones, and runs the keeper of the
 * stores.
 */
@NullMarked
package dev.ashlar.volume.reclaim;

import org.jspecify.annotations.NullMarked;
