/** Takes the safety snapshots that let a user undo a command that deletes. */
@NullMarked
package dev.ashlar.cli.safety;

import org.jspecify.annotations.NullMarked;
