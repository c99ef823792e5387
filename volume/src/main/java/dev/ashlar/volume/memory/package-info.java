/** Divides the memory of a gateway among its volumes. */
@NullMarked
package dev.ashlar.volume.memory;

import org.jspecify.annotations.NullMarked;
