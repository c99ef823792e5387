/** Deterministic placement of groups and chunks over failure domains. */
@NullMarked
package dev.ashlar.master.placement;

import org.jspecify.annotations.NullMarked;
