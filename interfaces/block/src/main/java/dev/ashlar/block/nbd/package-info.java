/** The Network Block Device gateway. */
@NullMarked
package dev.ashlar.block.nbd;

import org.jspecify.annotations.NullMarked;
