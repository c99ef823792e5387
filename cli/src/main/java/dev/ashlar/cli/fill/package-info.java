/**
 * The content of a used cluster, for {@code ashlar fill}, {@code ashlar up --used} and the test
 * tools. It takes time and threads from a {@code World}, so the simulation runs the same code.
 */
@NullMarked
package dev.ashlar.cli.fill;

import org.jspecify.annotations.NullMarked;
