/** Bounded memory for transfers and for unpublished writes. Not public API. */
@NullMarked
package dev.ashlar.client.internal.buffer;

import org.jspecify.annotations.NullMarked;
