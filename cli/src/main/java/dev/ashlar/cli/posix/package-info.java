/** Linux facilities that the commands need and the JDK does not expose. */
@NullMarked
package dev.ashlar.cli.posix;

import org.jspecify.annotations.NullMarked;
