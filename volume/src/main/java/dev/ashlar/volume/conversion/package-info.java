/**
 * Makes rows for the files that an earlier release or a transfer has left in the directory of the
 * volumes.
 */
@NullMarked
package dev.ashlar.volume.conversion;

import org.jspecify.annotations.NullMarked;
