/** Helpers that the chunk server's tests share. */
@NullMarked
package dev.ashlar.chunkserver;

import org.jspecify.annotations.NullMarked;
