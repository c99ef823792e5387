/** The paged map from volume blocks to log positions. */
@NullMarked
package dev.ashlar.volume.map;

import org.jspecify.annotations.NullMarked;
