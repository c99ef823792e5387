/** Serves the requests of clients and other servers: reads, writes, journals and the archive. */
@NullMarked
package dev.ashlar.chunkserver.requests;

import org.jspecify.annotations.NullMarked;
