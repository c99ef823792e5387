/**
 * A block device on a log: reads, writes, checkpoints, recovery and cleaning. Starts no threads.
 */
@NullMarked
package dev.ashlar.volume.engine;

import org.jspecify.annotations.NullMarked;
