/** Tests of the linearizability checker. */
@NullMarked
package dev.ashlar.torture.history;

import org.jspecify.annotations.NullMarked;
