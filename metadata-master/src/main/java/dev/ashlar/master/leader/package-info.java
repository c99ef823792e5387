/** Soft state and periodic duties of the leading master, created anew for each term. */
@NullMarked
package dev.ashlar.master.leader;

import org.jspecify.annotations.NullMarked;
