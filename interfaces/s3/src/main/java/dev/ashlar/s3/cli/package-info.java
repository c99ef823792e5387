/** The command that runs a gateway and manages its keys. */
@NullMarked
package dev.ashlar.s3.cli;

import org.jspecify.annotations.NullMarked;
