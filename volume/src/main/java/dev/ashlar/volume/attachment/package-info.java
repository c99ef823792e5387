/** A volume that this process has attached, with the threads that write and clean its log. */
@NullMarked
package dev.ashlar.volume.attachment;

import org.jspecify.annotations.NullMarked;
