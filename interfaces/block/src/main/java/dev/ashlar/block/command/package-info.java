/** The commands {@code ashlar volume} and {@code ashlar nbd}. */
@NullMarked
package dev.ashlar.block.command;

import org.jspecify.annotations.NullMarked;
