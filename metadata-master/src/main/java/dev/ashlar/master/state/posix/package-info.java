/** The commands of mounts: client leases, open files, locks and delegations. */
@NullMarked
package dev.ashlar.master.state.posix;

import org.jspecify.annotations.NullMarked;
