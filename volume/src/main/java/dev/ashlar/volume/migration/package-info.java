/** Reads the volumes that earlier releases have stored in another way. */
@NullMarked
package dev.ashlar.volume.migration;

import org.jspecify.annotations.NullMarked;
