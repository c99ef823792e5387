/** The names of the files in which volumes are stored. */
@NullMarked
package dev.ashlar.protocol.internal.volume;

import org.jspecify.annotations.NullMarked;
