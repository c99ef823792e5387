/**
 * The leader's archive of the metadata on the disks: a base, and the Raft entries that follow it.
 * See docs/design/ARCHIVE.md.
 */
@NullMarked
package dev.ashlar.master.archive;

import org.jspecify.annotations.NullMarked;
