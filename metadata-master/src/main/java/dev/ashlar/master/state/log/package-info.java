/** The commands that the leader writes to the Raft log. */
@NullMarked
package dev.ashlar.master.state.log;

import org.jspecify.annotations.NullMarked;
