/** Serves chunks with the bytes outside a range token replaced by zeros. */
@NullMarked
package dev.ashlar.chunkserver.mask;

import org.jspecify.annotations.NullMarked;
