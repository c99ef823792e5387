/** What the state machine needs only for the processes of the previous release. */
@NullMarked
package dev.ashlar.master.state.previous;

import org.jspecify.annotations.NullMarked;
