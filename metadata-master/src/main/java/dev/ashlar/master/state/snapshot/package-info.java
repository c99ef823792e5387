/** Directory snapshots: taking and removing them, their locks and holds, and their schedules. */
@NullMarked
package dev.ashlar.master.state.snapshot;

import org.jspecify.annotations.NullMarked;
