/** Commands on file content: leases, chunk allocation and commits. */
@NullMarked
package dev.ashlar.master.state.content;

import org.jspecify.annotations.NullMarked;
