/** Prepares, examines, adds, replaces and erases the disks of this host. */
@NullMarked
package dev.ashlar.host.setup.disks;

import org.jspecify.annotations.NullMarked;
