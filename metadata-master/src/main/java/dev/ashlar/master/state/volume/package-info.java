/** Applies the commands of volumes, their attachments and their stores. */
@NullMarked
package dev.ashlar.master.state.volume;

import org.jspecify.annotations.NullMarked;
