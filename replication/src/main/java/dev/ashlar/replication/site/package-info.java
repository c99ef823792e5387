/**
 * Runs jobs between two clusters, and fails them over. See docs/design/SITES.md. It needs volumes,
 * so it is no part of the library.
 */
@NullMarked
package dev.ashlar.replication.site;

import org.jspecify.annotations.NullMarked;
