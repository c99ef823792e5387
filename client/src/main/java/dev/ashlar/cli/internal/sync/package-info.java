/** {@code ashlar sync}: decides what makes a tree equal to another, and guards against slips. */
@NullMarked
package dev.ashlar.cli.internal.sync;

import org.jspecify.annotations.NullMarked;
