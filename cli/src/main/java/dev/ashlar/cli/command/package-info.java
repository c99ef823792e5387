/** The list of this module's commands, grouped as on the help page. */
@NullMarked
package dev.ashlar.cli.command;

import org.jspecify.annotations.NullMarked;
