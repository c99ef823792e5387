/** Quotas: what counts against them, and the checks of a change. */
@NullMarked
package dev.ashlar.master.state.quota;

import org.jspecify.annotations.NullMarked;
