/**
 * The state machine's half of {@code dev.ashlar.master.migration}: the rows of feature level 1,
 * their conversion to extents, and the commands that only old log entries contain. Current code
 * sees only {@code OldRows}.
 */
@NullMarked
package dev.ashlar.master.state.migration;

import org.jspecify.annotations.NullMarked;
