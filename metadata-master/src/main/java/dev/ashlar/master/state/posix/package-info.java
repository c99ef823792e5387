/** Replicated state for POSIX clients: client leases, file locks and the change log. */
@NullMarked
package dev.ashlar.master.state.posix;

import org.jspecify.annotations.NullMarked;
