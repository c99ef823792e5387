/** The command that publishes the next version of one file, or of a pack of them. */
@NullMarked
package dev.ashlar.master.state.commit;

import org.jspecify.annotations.NullMarked;
