/** The commands that run, promote and show replication jobs. */
@NullMarked
package dev.ashlar.cli.replication;

import org.jspecify.annotations.NullMarked;
