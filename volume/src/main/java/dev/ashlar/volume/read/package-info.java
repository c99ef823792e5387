/** Read-ahead for the logs of volumes and the lanes of their stores. */
@NullMarked
package dev.ashlar.volume.read;

import org.jspecify.annotations.NullMarked;
