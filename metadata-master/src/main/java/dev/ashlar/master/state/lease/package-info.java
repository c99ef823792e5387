/**
 * What clients have open: holds, locks, delegated ranges, journals, and the change log that they
 * watch.
 */
@NullMarked
package dev.ashlar.master.state.lease;

import org.jspecify.annotations.NullMarked;
