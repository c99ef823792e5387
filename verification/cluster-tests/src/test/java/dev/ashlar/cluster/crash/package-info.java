/**
 * Crash-consistency tests: masters and disks must recover from a crash at any point of their
 * recorded I/O.
 */
@NullMarked
package dev.ashlar.cluster.crash;

import org.jspecify.annotations.NullMarked;
