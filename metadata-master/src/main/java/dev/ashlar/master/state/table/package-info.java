/** Keys, rows and typed access to the tables of the replicated state. */
@NullMarked
package dev.ashlar.master.state.table;

import org.jspecify.annotations.NullMarked;
