/**
 * Extent maps over immutable, reference-counted chunks (feature level 2). Invariants:
 *
 * <ul>
 *   <li>The extents of one version of a file never overlap; gaps are holes.
 *   <li>Every extent, current or retired, has one row in the references of its chunk.
 *   <li>A chunk exists, and is healed, exactly as long as it has references.
 *   <li>A version stops being readable no later than the first of its extents is dropped.
 *   <li>A range is in the format of level 1 or in extents, never both. Reads see the union; an edit
 *       migrates its range first.
 *   <li>A map is one version ahead of its inode while a continuation builds that version.
 * </ul>
 */
@NullMarked
package dev.ashlar.master.state.extent;

import org.jspecify.annotations.NullMarked;
