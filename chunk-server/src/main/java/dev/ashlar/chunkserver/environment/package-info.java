/** A chunk server's access to clocks, network and disks, which the simulation replaces. */
@NullMarked
package dev.ashlar.chunkserver.environment;

import org.jspecify.annotations.NullMarked;
