/** Process infrastructure: JVM command lines, pid files, logging and shutdown. */
@NullMarked
package dev.ashlar.cli.process;

import org.jspecify.annotations.NullMarked;
