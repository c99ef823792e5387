/** Files that many handles and clients share, and their locks. Not public API. */
@NullMarked
package dev.ashlar.client.internal.posix;

import org.jspecify.annotations.NullMarked;
