/**
 * Asks hosts to unmap the block devices that they do not use, so that a volume or a snapshot can be
 * changed.
 */
@NullMarked
package dev.ashlar.client.recall;

import org.jspecify.annotations.NullMarked;
