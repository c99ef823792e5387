/** Deterministic planning of rebuilds and disk replacements. */
@NullMarked
package dev.ashlar.master.healing;

import org.jspecify.annotations.NullMarked;
