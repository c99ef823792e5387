/** Connects commands to a cluster, through small interfaces that tests can fake. */
@NullMarked
package dev.ashlar.cli.remote;

import org.jspecify.annotations.NullMarked;
