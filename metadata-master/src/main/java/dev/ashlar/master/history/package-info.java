/** The history of space, traffic and repairs, and the capacity forecast that follows from it. */
@NullMarked
package dev.ashlar.master.history;

import org.jspecify.annotations.NullMarked;
