/** {@code ashlar sync}: makes a tree equal to another, of which one is in the cluster. */
@NullMarked
package dev.ashlar.cli.sync;

import org.jspecify.annotations.NullMarked;
