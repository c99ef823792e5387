/** The condition of disks and their drives, as servers report it. */
@NullMarked
package dev.ashlar.protocol.internal.disk;

import org.jspecify.annotations.NullMarked;
