/** Reads the names and attributes in which releases up to 0.7.0 described their volumes. */
@NullMarked
package dev.ashlar.volume.migration;

import org.jspecify.annotations.NullMarked;
