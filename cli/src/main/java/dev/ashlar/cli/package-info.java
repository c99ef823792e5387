/** Parts of commands that other modules share. This package is not API. */
@NullMarked
package dev.ashlar.cli;

import org.jspecify.annotations.NullMarked;
