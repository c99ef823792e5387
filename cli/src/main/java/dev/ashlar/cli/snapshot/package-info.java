/** The commands that take, schedule, lock, send and receive the snapshots of directories. */
@NullMarked
package dev.ashlar.cli.snapshot;

import org.jspecify.annotations.NullMarked;
