/** A read-only consistency check of the masters' metadata against the blocks on the disks. */
@NullMarked
package dev.ashlar.cli.fsck;

import org.jspecify.annotations.NullMarked;
