/** Who may write a volume: leases, claims, the registry of clients, recalls and forced detaches. */
@NullMarked
package dev.ashlar.volume.lease;

import org.jspecify.annotations.NullMarked;
