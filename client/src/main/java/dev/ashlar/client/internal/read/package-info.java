/**
 * The read path: finds extents, then fetches, verifies and decodes their blocks. Not public API.
 */
@NullMarked
package dev.ashlar.client.internal.read;

import org.jspecify.annotations.NullMarked;
