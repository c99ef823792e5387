/**
 * Scrubbing: verifies the checksums and the parity of every block once in a period, in passes that
 * yield to other work and survive restarts.
 */
@NullMarked
package dev.ashlar.chunkserver.scrub;

import org.jspecify.annotations.NullMarked;
