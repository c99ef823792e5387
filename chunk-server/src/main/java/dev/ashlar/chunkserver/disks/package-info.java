/**
 * Brings the disks of a server into service, monitors them, and opens them again after a failure.
 */
@NullMarked
package dev.ashlar.chunkserver.disks;

import org.jspecify.annotations.NullMarked;
