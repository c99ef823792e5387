/** The commands on names. */
@NullMarked
package dev.ashlar.master.state.namespace;

import org.jspecify.annotations.NullMarked;
