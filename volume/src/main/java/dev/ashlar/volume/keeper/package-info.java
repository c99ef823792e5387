/** The background job that writes the stores of volumes. See docs/design/VOLUME-SNAPSHOTS.md. */
@NullMarked
package dev.ashlar.volume.keeper;

import org.jspecify.annotations.NullMarked;
