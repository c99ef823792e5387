/** Replicated state of whole directory trees: snapshots, their schedules, and quotas. */
@NullMarked
package dev.ashlar.master.state.tree;

import org.jspecify.annotations.NullMarked;
