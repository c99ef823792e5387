/** Lets an idle volume wait for changes instead of asking the leader for them. */
@NullMarked
package dev.ashlar.volume.idle;

import org.jspecify.annotations.NullMarked;
