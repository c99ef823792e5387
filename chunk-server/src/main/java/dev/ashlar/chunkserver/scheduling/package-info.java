/** Shares the threads and the time of the disks between clients and background work. */
@NullMarked
package dev.ashlar.chunkserver.scheduling;

import org.jspecify.annotations.NullMarked;
