/** Formats what commands print: tables, JSON, names, times and progress. */
@NullMarked
package dev.ashlar.cli.output;

import org.jspecify.annotations.NullMarked;
