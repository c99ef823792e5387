/**
 * The commands that older clients send, the rows and layouts of feature level 1, and their
 * migration to extents. The handlers of old requests use {@code Level1}; current code sees only
 * {@code OldRows}.
 */
@NullMarked
package dev.ashlar.master.state.level1;

import org.jspecify.annotations.NullMarked;
