/** Identifies the physical drives below a disk, and reads their SMART data. */
@NullMarked
package dev.ashlar.chunkserver.drive;

import org.jspecify.annotations.NullMarked;
