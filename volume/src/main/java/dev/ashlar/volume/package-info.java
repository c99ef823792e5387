/** Block volumes stored as files of a cluster: names, snapshots, attachment and raw images. */
@NullMarked
package dev.ashlar.volume;

import org.jspecify.annotations.NullMarked;
