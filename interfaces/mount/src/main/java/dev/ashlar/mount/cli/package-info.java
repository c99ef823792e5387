/** The commands that mount and unmount. */
@NullMarked
package dev.ashlar.mount.cli;

import org.jspecify.annotations.NullMarked;
