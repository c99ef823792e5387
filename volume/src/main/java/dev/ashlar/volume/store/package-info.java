/**
 * The store, which holds each block of a volume, its snapshots and its clones once. Nothing here
 * reads a clock or talks to a cluster. See docs/design/VOLUME-SNAPSHOTS.md.
 */
@NullMarked
package dev.ashlar.volume.store;

import org.jspecify.annotations.NullMarked;
