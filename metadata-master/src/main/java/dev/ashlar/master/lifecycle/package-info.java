/** Operator actions on servers and disks: safety checks, progress and listings. */
@NullMarked
package dev.ashlar.master.lifecycle;

import org.jspecify.annotations.NullMarked;
