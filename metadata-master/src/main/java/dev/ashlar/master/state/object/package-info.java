/** The commands and keys of S3 gateways. */
@NullMarked
package dev.ashlar.master.state.object;

import org.jspecify.annotations.NullMarked;
