/** The commands that work on files and directories. */
@NullMarked
package dev.ashlar.cli.files;

import org.jspecify.annotations.NullMarked;
