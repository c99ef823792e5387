/** Creates, snapshots, clones, renames, rolls back, salvages and removes volumes. */
@NullMarked
package dev.ashlar.volume.lifecycle;

import org.jspecify.annotations.NullMarked;
