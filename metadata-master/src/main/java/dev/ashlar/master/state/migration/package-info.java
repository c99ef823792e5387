/**
 * Everything that only the data of releases before 0.7.0 needs: the table of migrations, the rows
 * of feature level 1, and the replay of commands whose rules have changed as a whole. The current
 * rules see only {@code OldRows}.
 */
@NullMarked
package dev.ashlar.master.state.migration;

import org.jspecify.annotations.NullMarked;
