/** The command that runs an NBD gateway. */
@NullMarked
package dev.ashlar.volume.internal.command;

import org.jspecify.annotations.NullMarked;
