/**
 * The public API of volumes, which is their replication. The packages below this one are no part of
 * the API, and do not use it.
 */
@NullMarked
package dev.ashlar.volume;

import org.jspecify.annotations.NullMarked;
