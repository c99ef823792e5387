/** Reads what only old releases have written to a disk. */
@NullMarked
package dev.ashlar.chunkserver.migration;

import org.jspecify.annotations.NullMarked;
