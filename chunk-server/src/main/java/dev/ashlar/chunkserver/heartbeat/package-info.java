/** Reports to the leading master, and receives its orders. */
@NullMarked
package dev.ashlar.chunkserver.heartbeat;

import org.jspecify.annotations.NullMarked;
