/** {@code ashlar sync}: decides what makes a tree equal to another, and guards against slips. */
@NullMarked
package dev.ashlar.cli.sync;

import org.jspecify.annotations.NullMarked;
