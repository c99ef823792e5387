/** The guards that keep locked snapshots, stores and read-only copies from changing. */
@NullMarked
package dev.ashlar.master.state.protection;

import org.jspecify.annotations.NullMarked;
