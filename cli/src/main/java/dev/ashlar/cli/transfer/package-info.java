/** Concurrent copying of files and trees into, out of and within a cluster. */
@NullMarked
package dev.ashlar.cli.transfer;

import org.jspecify.annotations.NullMarked;
