/** The cluster's files behind volumes: logs, and the files of stores with their names. */
@NullMarked
package dev.ashlar.volume.files;

import org.jspecify.annotations.NullMarked;
