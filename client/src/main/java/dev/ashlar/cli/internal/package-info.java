/** Parts of commands that other modules share. This package is not API. */
@NullMarked
package dev.ashlar.cli.internal;

import org.jspecify.annotations.NullMarked;
