/** Replicates and fails over a whole site. See docs/design/SITES.md. Not part of the library. */
@NullMarked
package dev.ashlar.maintenance.site;

import org.jspecify.annotations.NullMarked;
