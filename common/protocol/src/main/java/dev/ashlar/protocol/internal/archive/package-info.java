/** The format of the metadata archive on the disks, and how it is read without a master. */
@NullMarked
package dev.ashlar.protocol.internal.archive;

import org.jspecify.annotations.NullMarked;
