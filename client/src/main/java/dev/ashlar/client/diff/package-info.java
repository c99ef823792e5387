/** Compares two states of a tree or of a file, without reading data. */
@NullMarked
package dev.ashlar.client.diff;

import org.jspecify.annotations.NullMarked;
