/** Operations that other modules of Ashlar use. Not public API. */
@NullMarked
package dev.ashlar.client.internal;

import org.jspecify.annotations.NullMarked;
