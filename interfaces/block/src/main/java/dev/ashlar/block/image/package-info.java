/** Imports and exports the images of virtual disks. */
@NullMarked
package dev.ashlar.block.image;

import org.jspecify.annotations.NullMarked;
