/** How a leader knows that it still leads, so that reads need no log entry. */
@NullMarked
package dev.ashlar.master.raft.lease;

import org.jspecify.annotations.NullMarked;
