/** The volume log: its format, its write queue and the space accounting of its segments. */
@NullMarked
package dev.ashlar.volume.log;

import org.jspecify.annotations.NullMarked;
