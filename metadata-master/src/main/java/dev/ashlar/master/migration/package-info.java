/** Brings the metadata of an earlier release into the form that the rest of the program knows. */
@NullMarked
package dev.ashlar.master.migration;

import org.jspecify.annotations.NullMarked;
