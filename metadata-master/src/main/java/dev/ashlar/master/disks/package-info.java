/** The leader's part in looking after disks: admitting blank paths, and scrubs. */
@NullMarked
package dev.ashlar.master.disks;

import org.jspecify.annotations.NullMarked;
