/** Finds out, slice by slice, what is left of a damaged chunk. */
@NullMarked
package dev.ashlar.client.internal.damage;

import org.jspecify.annotations.NullMarked;
