/** The commands and queries that show the state of the cluster, and change nothing. */
@NullMarked
package dev.ashlar.cli.status;

import org.jspecify.annotations.NullMarked;
