/** Online backup of the metadata, and its restore into new master directories. */
@NullMarked
package dev.ashlar.master.backup;

import org.jspecify.annotations.NullMarked;
