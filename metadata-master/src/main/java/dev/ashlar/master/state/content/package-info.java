/** Commands on file content: staging, naming, editing, cloning, journals and lost blocks. */
@NullMarked
package dev.ashlar.master.state.content;

import org.jspecify.annotations.NullMarked;
